import { readFileSync, renameSync } from 'node:fs';
import { identify } from '@plane3/broker';
import { spacePaths } from '@plane3/space';
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

it('an up that gives up leaves no daemon that waits for the lease: down would not find it', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  // The holder is silent, and has no record here.
  const { deliveryPid } = spacePaths(mesh.root, 'main');
  const row = JSON.parse(readFileSync(deliveryPid, 'utf8')) as { pid: number };
  process.kill(row.pid, 'SIGSTOP');
  renameSync(deliveryPid, `${deliveryPid}.away`);
  try {
    const up = await mesh.run('up', '--timeout', '200ms');
    const pid = Number(/process (\d+)/.exec(up.stderr)?.[1]);
    expect([up.code, pid > 0, await identify(pid)]).toEqual([3, true, undefined]);
    expect(up.stderr).toContain('cotal up --wait');
  } finally {
    renameSync(`${deliveryPid}.away`, deliveryPid);
    process.kill(row.pid, 'SIGCONT');
  }
});

import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Link } from '@plane3/link';
import { spaceNames } from '@plane3/protocol';
import { readMeshRecord } from '@plane3/space';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { Finding } from '../src/doctor/finding.ts';
import { Mesh } from './cli.ts';

const CALLS_AT_ONCE = 500;
const PAUSE_MS = 20;

const mesh = new Mesh();
afterAll(() => mesh.end());

/** Calls with this reply make nats-server 2.14.0 drop its answers to others. Until it is cut off. */
async function flood(link: Link, creds: string): Promise<void> {
  const durable = `dlv_${path.basename(creds, '.creds').replaceAll('.', '-')}`;
  const call = `$JS.API.CONSUMER.INFO.${spaceNames('main').streams.dlv}.${durable}`;
  while (link.connected) {
    for (let i = 0; i < CALLS_AT_ONCE; i++) link.publish(call, new Uint8Array(0), { reply: '>' });
    await Promise.all([link.flush(), sleep(PAUSE_MS)]);
  }
}

test('doctor names an agent that floods the broker, and one retirement is the end of it', async () => {
  await mesh.ok('up');
  const { creds } = await mesh.ok<{ creds: string }>('agent', 'add', 'Mallory', '--read', 'team');
  const bytes = readFileSync(creds);
  const link = await Link.open({
    name: 'local.alice',
    servers: [readMeshRecord(mesh.root, 'main')?.server ?? ''],
    transport: { kind: 'plain' },
    credentials: () => bytes,
  });
  onTestFinished(() => link.close());
  await mesh.ok('down', '--keep-broker'); // so something is amiss, whatever this broker does with a flood
  const flooding = flood(link, creds);
  const floods = async () => {
    const { findings } = (await mesh.run('doctor', '--json')).json<{ findings: Finding[] }>();
    return findings.filter((f) => f.id === 'flood').map((f) => f.what);
  };
  await expect
    .poll(floods, { timeout: 90_000 })
    .toEqual([expect.stringContaining('local.Mallory')]);

  expect((await mesh.run('agent', 'retire', 'Mallory')).stderr).toContain('[not-serving]');
  await flooding;
  expect(existsSync(creds)).toBe(false);
  await mesh.ok('up');
  expect(await floods()).toEqual([]);
});

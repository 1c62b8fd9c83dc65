import { JetStreamApi } from '@plane3/link';
import { expect, it, onTestFinished } from 'vitest';
import { openContext, openMeshContext, withAdmin } from '../src/context.ts';
import { Output } from '../src/output.ts';
import { proved } from '../src/proved.ts';
import { Mesh } from './cli.ts';

it('I41: a stream of timers that cannot be repaired stops the writer, and nothing else', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await mesh.ok('down', '--keep-broker');
  const out = new Output({ json: true, quiet: true });
  await withAdmin(openMeshContext(openContext({ root: mesh.root }, out)), async (links) => {
    const api = new JetStreamApi(await links.get('provisioner'));
    const { config } = proved(await api.streamInfo(links.names.streams.timerRequests));
    const wrong = { ...config, allow_msg_schedules: true, allow_rollup_hdrs: true };
    proved(await api.call(`STREAM.UPDATE.${config.name}`, wrong));
  });
  expect(await mesh.run('up')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('EPT_REQ_main cannot be repaired'),
  });
  await expect
    .poll(async () => (await mesh.ok<{ warnings: string[] }>('status')).warnings.join())
    .toMatch(/schedule_writer: .*schedules must be off/);
});

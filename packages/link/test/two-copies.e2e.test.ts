import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const HOST = String.raw`
  import { MsgHdrsImpl, Parser } from '@nats-io/nats-core/internal';
  const copies = [await import('./dist/client-internals.js?1'), await import('./dist/client-internals.js?2')];
  const events = [];
  new Parser(events).parse(Buffer.from('PING\r\nMSG a 1 1\r\nx\r\n'));
  const headers = MsgHdrsImpl.decode(Buffer.from('NATS/1.0\r\nno colon\r\n\r\n'));
  console.log(JSON.stringify([events.length, ...copies.map((c) => c.hasUnreadHeaders({ headers }))]));
`;

test('two versions of this package in one host share its message client', async () => {
  const cwd = fileURLToPath(new URL('..', import.meta.url));
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', HOST],
    { cwd },
  );
  expect(JSON.parse(stdout)).toEqual([2, true, true]);
});

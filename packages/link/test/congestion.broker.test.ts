import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { CorePublisher, type Transport } from '@plane3/link';
import { eventually, makeCertificates } from '@plane3/testkit';
import { describe, expect, test, vi } from 'vitest';
import { later } from './support/cleanup.ts';
import { broker, link, mesh, relayTo } from './support/links.ts';

const { caFile, certFile, keyFile } = makeCertificates();
const tls = (more = '') => `tls: { cert_file: "${certFile}", key_file: "${keyFile}", ${more} }`;
const WAYS: [string, string, Transport][] = [
  ['plain', '', { kind: 'plain' }],
  ['TLS', tls(), { kind: 'tls', caFile }],
  ['TLS first', tls('handshake_first: true'), { kind: 'tls', caFile, handshakeFirst: true }],
];
const PIECE = new Uint8Array(512 << 10);

/**
 * A link whose far end takes no more bytes, as where packets are dropped: they stay with the sender.
 * A relay that holds them would take them off its hands. Later connections work.
 */
async function congested(extra: string, transport: Transport) {
  const m = await mesh({ extra });
  const { creds } = await m.mint();
  let last!: Socket;
  const server = createServer((near) => {
    const far = connect(m.nats.port, '127.0.0.1');
    for (const socket of [near, far])
      later(
        socket.on('error', () => {}),
        (s) => s.destroy(),
      );
    last = near.pipe(far).pipe(near);
  });
  await once(later(server, (s) => s.close()).listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const l = await link(`localhost:${port}`, {
    transport,
    credentials: () => creds,
    pingIntervalMs: 200,
  });
  await eventually(() => l.connected);
  const near = last.unpipe().pause();
  const lateBytes = async (): Promise<number> => {
    const before = near.bytesRead;
    if (!near.closed) await new Promise((ok) => near.resume().on('close', ok));
    return near.bytesRead - before;
  };
  return { l, lateBytes, generation: l.generation };
}

describe.each(WAYS)('%s, where the way to the broker takes nothing', (_, extra, transport) => {
  test.each([
    ['the kernel takes', 2],
    ['the kernel has no room for', 32],
  ])('the link dials anew, and what %s is not sent later', async (_, pieces) => {
    const { l, lateBytes, generation } = await congested(extra, transport);
    for (let n = 0; n < pieces; n++) l.publish('a', PIECE);
    await eventually(() => l.generation > generation);
    // The far end's own buffer has the first of them.
    expect(await lateBytes()).toBeLessThan(PIECE.length);
  });
});

test('plain messages that pass only at a second flush count from the first', async () => {
  const relay = await relayTo((await broker()).url);
  const l = await link(relay.url);
  const core = new CorePublisher(l, { adapts: true });
  const fill = (): number => {
    while (core.hasRoom) core.publish('a', PIECE, undefined, []);
    return core.unreadBytes;
  };
  const flush = vi.spyOn(l, 'flush');
  relay.hold();
  const firstBytes = fill();
  const room = new Promise<void>((ok) => core.whenRoom(ok));
  await flush.mock.results[0]?.value;
  relay.release();
  await room;
  expect(fill()).toBeLessThan(firstBytes);
});

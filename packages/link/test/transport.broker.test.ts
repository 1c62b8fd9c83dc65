import { appendFileSync, copyFileSync, readFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { type Link, openLink, type Transport } from '@plane3/link';
import { eventually, makeCertificates, startNats } from '@plane3/testkit';
import { describe, expect, test } from 'vitest';
import { later } from './support/cleanup.ts';
import { link, mesh, relayTo } from './support/links.ts';

const certificates = makeCertificates();
const serverTls = (extra = '') =>
  `tls: { cert_file: "${certificates.certFile}", key_file: "${certificates.keyFile}", ${extra} }`;

/** Greets in clear like a broker and keeps what is said to it. */
async function standIn(
  info: Record<string, unknown>,
  port = 0,
): Promise<{ port: number; heard: string[]; dials(): number }> {
  const heard: string[] = [];
  let dials = 0;
  const server: Server = createServer((socket) => {
    dials++;
    socket.on('error', () => {});
    socket.on('data', (d) => heard.push(d.toString('latin1')));
    const about = { server_id: 'x', version: '2.14.0', proto: 1, headers: true };
    const limits = { max_payload: 1e6, nonce: 'abc' };
    socket.write(`INFO ${JSON.stringify({ ...about, ...limits, ...info })}\r\n`);
  });
  await new Promise<void>((ok) => server.listen(port, '127.0.0.1', ok));
  later(server, (s) => s.close());
  return { port: (server.address() as { port: number }).port, heard, dials: () => dials };
}

const attempt = (
  port: number,
  transport: Transport,
  credentials: () => Uint8Array,
  connectTimeoutMs = 10_000, // for what is refused before
) =>
  openLink({
    name: 't',
    servers: [`localhost:${port}`],
    transport,
    credentials,
    connectTimeoutMs,
  });

test('TLS is served with the right authority, through a reconnect too', async () => {
  const m = await mesh({ extra: serverTls() });
  const { creds, token } = await m.mint();
  const relay = await relayTo(m.nats.port);
  const l = await link(`localhost:${relay.port}`, {
    transport: { kind: 'tls', caFile: certificates.caFile },
    credentials: () => creds,
  });
  await m.nats.restart();
  await eventually(() => l.generation === 2 && l.connected);
  expect(relay.captured('toServer')).not.toContain(token);
});

test('a broker that another one has named by its address may have a certificate for that', async () => {
  const other = makeCertificates({ host: '127.0.0.1' });
  appendFileSync(other.caFile, readFileSync(certificates.caFile));
  const start = async (tls: string, routes = '') => {
    const config = `${tls}\ncluster { name: c, listen: "127.0.0.1:-1", routes: [${routes}] }`;
    return later(await startNats({ config, jetstream: false }), (nats) => nats.stop());
  };
  const first = await start(serverTls('handshake_first: true'));
  const line = await first.waitForLine(/Listening for route connections on .*:\d+/);
  const second = await start(
    `tls: { cert_file: "${other.certFile}", key_file: "${other.keyFile}", handshake_first: true }`,
    `"nats://127.0.0.1:${/\d+$/.exec(line)?.[0]}"`,
  );
  const l = await link(`localhost:${first.port}`, {
    transport: { kind: 'tls', caFile: other.caFile, handshakeFirst: true },
  });
  await eventually(() => l.nc.getServers().some((s) => s.port === second.port));
  await l.redial(); // the client gives that name to all that its first greeting within TLS tells of
  await first.kill();
  await eventually(() => l.generation > 2 && l.connected);
});

/** Somebody on the way, who has no key: it changes the greeting, and passes the rest on unread. */
async function forger(port: number, lies: object, behind = ''): Promise<number> {
  const server = createServer((client) => {
    const broker = connect(port, '127.0.0.1');
    for (const [one, other] of [
      [client, broker],
      [broker, client],
    ] as const)
      one.on('error', () => other.destroy());
    client.pipe(broker);
    broker.once('data', (line) => {
      const info = JSON.parse(line.toString().slice('INFO '.length));
      client.write(`INFO ${JSON.stringify({ ...info, ...lies })}\r\n${behind}`);
      broker.pipe(client);
    });
  });
  await new Promise<void>((ok) => server.listen(0, '127.0.0.1', ok));
  later(server, (s) => s.close());
  return (server.address() as { port: number }).port;
}

test('I49 what a greeting says before TLS is not believed, at the first connect or a later one', async () => {
  const m = await mesh({ extra: serverTls() });
  const { creds } = await m.mint();
  const transport = { kind: 'tls', caFile: certificates.caFile } as const;
  const to = (port: number) => link(`localhost:${port}`, { transport, credentials: () => creds });
  const factsOf = (l: Link) => [l.maxPayload, l.serverVersion, l.isClustered];
  const truth = await to(m.nats.port);
  const lies = {
    max_payload: 4_000,
    version: '2.9.0',
    ...(truth.isClustered ? { jetstream: true } : { cluster: 'made-up' }),
    headers: false,
    connect_urls: ['127.0.0.1:1'],
  };
  const l = await to(await forger(m.nats.port, lies, 'PONG\r\nPONG\r\n'));
  const believed = [factsOf(l)];
  l.onRestored(() => believed.push(factsOf(l)));
  const added = (async () => {
    const urls: string[] = [];
    for await (const s of l.nc.status()) if (s.type === 'update') urls.push(...(s.added ?? []));
    return urls;
  })();
  await l.redial();
  await l.flush();
  believed.push(factsOf(l));
  expect(believed).toEqual(Array(3).fill(factsOf(truth)));
  // The broker says this in a header.
  await expect(l.nc.request('nobody', '', { timeout: 10_000 })).rejects.toThrow(/no responders/);
  await l.close();
  expect(await added).toEqual([]);
});

test('I49 a message that comes in clear behind the greeting reaches no subscriber', async () => {
  const m = await mesh({ extra: serverTls() });
  const { creds } = await m.mint();
  const forged = [1, 2, 3, 4].map((sid) => `MSG talk ${sid} 6\r\nforged\r\n`).join('');
  const l = await link(`localhost:${await forger(m.nats.port, {}, forged)}`, {
    transport: { kind: 'tls', caFile: certificates.caFile },
    credentials: () => creds,
  });
  const heard: string[] = [];
  await l.subscribe('talk', (message) => heard.push(message.string()));
  await l.redial();
  l.publish('talk', Buffer.from('true'));
  await l.flush();
  expect(heard).toEqual(['true']);
});

test('TLS before the greeting is served where the record says so', async () => {
  const m = await mesh({ extra: serverTls('handshake_first: true') });
  const { creds } = await m.mint();
  const l = await link(`localhost:${m.nats.port}`, {
    transport: { kind: 'tls', caFile: certificates.caFile, handshakeFirst: true },
    credentials: () => creds,
  });
  expect(l.connected).toBe(true);
});

test.each([
  ['that offers no TLS', {}],
  ['that lies about TLS', { tls_required: true }],
  ['that offers TLS', { tls_available: true }],
  ['that offers TLS by a number', { tls_available: 1 }],
  ['that offers TLS by a text', { tls_available: 'true', tls_required: 0 }],
  ['that demands TLS by a number', { tls_required: 1 }],
])('a listener %s gets no credential byte when TLS is demanded', async (_, info) => {
  const fake = await standIn(info);
  const m = await mesh();
  const { creds, token } = await m.mint();
  const tls: Transport = { kind: 'tls', caFile: certificates.caFile };
  const beganMs = performance.now();
  await expect(attempt(fake.port, tls, () => creds, 2_000)).rejects.toMatchObject({
    code: expect.stringMatching(/^(transport-refused|broker-unreachable)$/),
  });
  expect(performance.now() - beganMs).toBeLessThan(10_000);
  expect(fake.heard.join('')).not.toMatch(/CONNECT|jwt|sig/);
  expect(fake.heard.join('')).not.toContain(token);
});

test('an address that begins with tls:// is never spoken to in clear, whatever the transport says', async () => {
  const fake = await standIn({});
  const m = await mesh();
  const { creds } = await m.mint();
  const dialled = openLink({
    name: 't',
    servers: [`tls://localhost:${fake.port}`],
    transport: { kind: 'plain' },
    credentials: () => creds,
    connectTimeoutMs: 2_000,
  });
  await expect(dialled).rejects.toMatchObject({ code: 'transport-refused' });
  expect(fake.heard.join('')).not.toMatch(/CONNECT|jwt|sig/);
});

test('a listener in clear behind a reconnect gets nothing either, and is told of', async () => {
  const m = await mesh({ extra: serverTls() });
  const { creds } = await m.mint();
  const relay = await relayTo(m.nats.port);
  const l = await link(`localhost:${relay.port}`, {
    transport: { kind: 'tls', caFile: certificates.caFile },
    credentials: () => creds,
  });
  const refusals: unknown[] = [];
  l.onEvent((event) => event.kind === 'transport-refused' && refusals.push(event.detail));
  await relay.stop();
  const fake = await standIn({}, relay.port);
  await eventually(() => fake.dials() >= 3);
  expect(refusals).toEqual(['ERR_TLS_NOT_OFFERED']);
  expect(fake.heard).toEqual([]);
  expect(l.connected).toBe(false);
});

test('a listener that demands TLS behind a reconnect in clear is told from one that is away', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  const relay = await relayTo(m.nats.port);
  const l = await link(`localhost:${relay.port}`, { credentials: () => creds });
  const refusals: unknown[] = [];
  l.onEvent((event) => event.kind === 'transport-refused' && refusals.push(event));
  await relay.stop();
  const fake = await standIn({ tls_required: true }, relay.port);
  await eventually(() => refusals.length > 0);
  expect(refusals[0]).toMatchObject({ detail: 'ERR_TLS_DEMANDED' });
  expect(fake.heard).toEqual([]);
});

test('a wrong authority and a wrong host name are refused by their check', async () => {
  const m = await mesh({ extra: serverTls() });
  const { creds } = await m.mint();
  const other = makeCertificates();
  const cases: [Transport, string][] = [
    [{ kind: 'tls', caFile: other.caFile }, 'UNABLE_TO|CERT'],
    [{ kind: 'tls', caFile: certificates.caFile, serverName: 'elsewhere' }, 'ALTNAME'],
    [{ kind: 'tls', caFile: certificates.caFile, serverName: '192.0.2.1' }, 'ALTNAME'],
    [{ kind: 'tls' }, 'UNABLE_TO|SELF_SIGNED|CERT'],
  ];
  for (const [transport, reason] of cases)
    await expect(attempt(m.nats.port, transport, () => creds)).rejects.toMatchObject({
      code: 'transport-refused',
      message: expect.stringMatching(reason),
    });
});

test.each([false, true])(
  'I49 a broker that is dialled by its address has to be certified for it (TLS first: %s)',
  async (handshakeFirst) => {
    const dialled = async (host: string) => {
      const { caFile, certFile, keyFile } = makeCertificates({ host });
      const tls = `cert_file: "${certFile}", key_file: "${keyFile}", handshake_first: ${handshakeFirst}`;
      const m = await mesh({ extra: `tls: { ${tls} }` });
      const { creds } = await m.mint();
      const transport = { kind: 'tls', caFile, handshakeFirst } as const;
      return (await link(`127.0.0.1:${m.nats.port}`, { transport, credentials: () => creds }))
        .connected;
    };
    await expect.soft(dialled('localhost')).rejects.toThrow('ALTNAME');
    expect(await dialled('127.0.0.1')).toBe(true);
  },
);

test.each([
  ['a challenge that is no text', { nonce: { length: 8 } }],
  ['a version that is none', { version: 'x' }],
  ['an end just behind the limit', { pad: 'x'.repeat(64 << 10) }],
  ['a megabyte of padding', { pad: 'x'.repeat(1 << 20) }],
])('a greeting before TLS with %s ends the dial', async (_, lies) => {
  const m = await mesh({ extra: serverTls() });
  const { creds } = await m.mint();
  const tls = { kind: 'tls', caFile: certificates.caFile } as const;
  const dialled = attempt(await forger(m.nats.port, lies), tls, () => creds);
  await expect(dialled.then((l) => l.close())).rejects.toMatchObject({ code: 'transport-refused' });
});

const ownAuthority = { kind: 'tls', caFile: certificates.caFile } as const;
describe.each<Transport>([
  { kind: 'plain' },
  ownAuthority,
  { ...ownAuthority, handshakeFirst: true },
])('over $kind (TLS first: $handshakeFirst)', (transport) => {
  async function dialled(onDial: (socket: Socket) => void): Promise<Link> {
    const { certFile, keyFile } = certificates;
    const guarded = (socket: Socket) => onDial(socket.on('error', () => {}));
    const server =
      transport.kind === 'tls' && transport.handshakeFirst
        ? createTlsServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, guarded)
        : createServer(guarded);
    await new Promise<void>((ok) => server.listen(0, '127.0.0.1', ok));
    later(server, (s) => s.close());
    const { port } = server.address() as { port: number };
    return openLink({ name: 't', servers: [`localhost:${port}`], transport });
  }

  // So does a proxy, such as Docker's, before its broker listens.
  test('a listener that closes at once is a broker that is away', async () => {
    await expect(dialled((socket) => socket.end())).rejects.toMatchObject({
      code: 'broker-unreachable',
      message: expect.stringContaining('closed without a greeting'),
    });
  });

  test.each(['INFO null', 'INFO 7', 'INFO {}', 'INFO {', 'SSH-2.0-OpenSSH'])(
    'one that says %s is no broker',
    async (line) => {
      await expect(dialled((socket) => socket.write(`${line}\r\n`))).rejects.toThrow(
        'the greeting is not that of a broker',
      );
    },
  );
});

test('a reset between greeting and TLS ends the dial, and not the process', async () => {
  const server = createServer((socket) => {
    socket.write('INFO {"version":"2.14.0","proto":1,"tls_required":true}\r\n');
    setImmediate(() => setImmediate(() => socket.resetAndDestroy()));
  });
  later(server, (s) => s.close());
  await new Promise<void>((ok) => server.listen(0, '127.0.0.1', ok));
  const servers = [`127.0.0.1:${(server.address() as { port: number }).port}`];
  const transport = { kind: 'tls', caFile: certificates.caFile } as const;
  const dials = Array.from({ length: 10 }, () =>
    openLink({ name: 't', servers, transport, connectTimeoutMs: 1_000 }),
  );
  for (const { status } of await Promise.allSettled(dials)) expect(status).toBe('rejected');
});

test('I50 a dial with TLS first that nobody answers leaves no socket behind', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {}).resume()));
  later(server, (s) => s.close());
  await new Promise<void>((ok) => server.listen(0, '127.0.0.1', ok));
  const servers = [`127.0.0.1:${(server.address() as { port: number }).port}`];
  const transport = { kind: 'tls', caFile: certificates.caFile, handshakeFirst: true } as const;
  // The short ones may end while the authority's file is read.
  for (const connectTimeoutMs of [1, 1, 1, 300])
    await expect(openLink({ name: 't', servers, transport, connectTimeoutMs })).rejects.toThrow();
  await eventually(() => sockets.every((s) => s.closed));
});

test('a broker that demands TLS is refused by a record that says plain', async () => {
  const m = await mesh({ extra: serverTls() });
  const { creds, token } = await m.mint();
  const relay = await relayTo(m.nats.port);
  await expect(attempt(relay.port, { kind: 'plain' }, () => creds)).rejects.toMatchObject({
    code: 'transport-refused',
  });
  expect(relay.captured('toServer')).not.toContain(token);
});

test('TLS before and after the greeting do not match, and end in bounded time', async () => {
  const before = await mesh({ extra: serverTls('handshake_first: true') });
  const after = await mesh({ extra: serverTls() });
  const { creds } = await before.mint();
  const tls = { kind: 'tls', caFile: certificates.caFile } as const;
  await expect(attempt(before.nats.port, tls, () => creds)).rejects.toMatchObject({
    code: 'transport-refused', // the broker gives a handshake 2 s
  });
  await expect(
    attempt(after.nats.port, { ...tls, handshakeFirst: true }, () => creds),
  ).rejects.toMatchObject({ code: 'transport-refused' });
});

test('S154 a listener that accepts and says nothing is left, and no dial leaves its socket open', async () => {
  let open = 0;
  let most = 0;
  let dials = 0;
  const server = createServer((socket) => {
    dials++;
    most = Math.max(most, ++open);
    socket.on('error', () => {});
    socket.on('close', () => open--);
  });
  later(server, (s) => s.close());
  await new Promise<void>((ok) => server.listen(0, '127.0.0.1', ok));
  const { port } = server.address() as { port: number };
  const m = await mesh();
  const { creds } = await m.mint();
  const plain: Transport = { kind: 'plain' };
  await expect(attempt(port, plain, () => creds, 200)).rejects.toMatchObject({
    code: 'broker-unreachable',
    message: expect.stringContaining(`localhost:${port}`),
  });
  await eventually(() => open === 0);
  // The same on a reconnect, again and again.
  const relay = await relayTo(m.nats.port);
  const o = { credentials: () => creds, connectTimeoutMs: 200 };
  await eventually(() => link(`localhost:${relay.port}`, o)); // that may be too short for a busy machine
  await relay.stop();
  await new Promise<void>((ok) => server.close(() => ok()));
  await new Promise<void>((ok) => server.listen(relay.port, '127.0.0.1', ok));
  dials = 0;
  await eventually(() => dials >= 4);
  expect(most).toBe(1);
});

test('a certificate that is refused at a reconnect is named, once', async () => {
  const [used, expired] = [makeCertificates(), makeCertificates({ days: -1 })];
  const m = await mesh({
    extra: `tls: { cert_file: "${used.certFile}", key_file: "${used.keyFile}" }`,
  });
  const { creds } = await m.mint();
  const relay = await relayTo(m.nats.port);
  const l = await link(`localhost:${relay.port}`, {
    transport: { kind: 'tls', caFile: used.caFile },
    credentials: () => creds,
  });
  const told: unknown[] = [];
  l.onEvent((e) => e.kind === 'transport-refused' && told.push(e.detail));
  for (const f of ['certFile', 'keyFile', 'caFile'] as const) copyFileSync(expired[f], used[f]);
  await m.nats.restart();
  const { accepted } = relay;
  await eventually(() => relay.accepted > accepted + 2);
  expect(told).toEqual(['CERT_HAS_EXPIRED']);
  const first = attempt(m.nats.port, { kind: 'tls', caFile: used.caFile }, () => creds);
  await expect(first).rejects.toMatchObject({ context: { certificateExpired: true } });
});

test('a silent broker among several keeps nobody from the others, and is not waited for again', async () => {
  let dials = 0;
  const silent = createServer((socket) => {
    dials++;
    socket.on('error', () => {}).resume();
  });
  later(silent, (s) => s.close());
  await new Promise<void>((ok) => silent.listen(0, '127.0.0.1', ok));
  const m = await mesh();
  const { creds } = await m.mint();
  const ports = [(silent.address() as { port: number }).port, m.nats.port];
  const open = () =>
    openLink({
      name: 't',
      servers: ports.map((port) => `127.0.0.1:${port}`),
      transport: { kind: 'plain' },
      credentials: () => creds,
      connectTimeoutMs: 2_000,
    }).then((l) => l.close());
  while (dials === 0) await open(); // their order is by chance
  for (let i = 0; i < 10; i++) await open();
  expect(dials).toBe(1);
});

test('a redial stays with the broker that answers: the next one may be silent', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  const servers = [m.nats.url, (await relayTo(m.nats.port)).url];
  const l = await link(m.nats.url, { servers, credentials: () => creds });
  const first = l.nc.getServer();
  for (let i = 0; i < 3; i++)
    expect([(await l.redial()).kind, l.nc.getServer()]).toEqual(['done', first]);
});

test('a broker that has gone silent is not the first to be dialled again', async () => {
  const m = await mesh();
  const { creds } = await m.mint();
  const relays = [await relayTo(m.nats.port), await relayTo(m.nats.port)];
  const servers = relays.map((r) => r.url);
  const l = await link('', { servers, credentials: () => creds, pingIntervalMs: 500 });
  for (let dials = 2; dials <= 3; dials++) {
    const silent = relays.find((r) => l.nc.getServer().endsWith(`:${r.port}`));
    silent?.hold();
    await new Promise<void>((ok) => l.onRestored(ok));
    expect(relays.reduce((sum, r) => sum + r.accepted, 0)).toBe(dials);
    silent?.release();
  }
});

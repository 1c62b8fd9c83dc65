import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { openLink } from '@plane3/link';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';

/** Accepts nobody: once its backlog is full, the system drops what comes, as a firewall does. */
const DEAF = `
  const server = require('node:net').createServer();
  server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

test('I50 a dial whose packets are dropped keeps no process alive', async () => {
  const deaf = new Worker(DEAF, { eval: true });
  onTestFinished(async () => void (await deaf.terminate()));
  const [port] = await once(deaf, 'message');
  const servers = [`127.0.0.1:${port}`];
  const dial = () =>
    openLink({ name: 't', servers, transport: { kind: 'plain' }, connectTimeoutMs: 100 });
  await Promise.allSettled(Array.from({ length: 6 }, dial));
  await expect.poll(() => process.getActiveResourcesInfo()).not.toContain('ConnectWrap');
});

test('a redial that is closed in the middle of its handshake does not wait out its time', async () => {
  let dials = 0;
  const broker = createServer((socket) => {
    const dial = ++dials;
    socket
      .on('error', () => {})
      .write('INFO {"version":"2.15.1","headers":true,"max_payload":1024}\r\n');
    socket.on('data', (said) => {
      if (dial === 2 || said.includes('PUB bye')) socket.end();
      else if (said.includes('PING')) socket.write('PONG\r\n');
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void broker.close());
  await once(broker, 'listening');
  const servers = [`127.0.0.1:${(broker.address() as AddressInfo).port}`];
  const link = await openLink({
    name: 't',
    servers,
    transport: { kind: 'plain' },
    connectTimeoutMs: 600_000,
  });
  onTestFinished(() => link.close());
  link.publish('bye', new Uint8Array());
  await expect.poll(() => link.generation).toBe(2);
  expect(dials).toBe(3);
});

test('a close that the broker does not answer is a reset: the system sends nothing of it later', async () => {
  let end: string | undefined;
  const broker = createServer((socket) => {
    socket.write('INFO {"version":"2.15.1","headers":true,"max_payload":1024}\r\n');
    let isSilent = false;
    socket.on('data', (said) => {
      isSilent ||= said.includes('PUB late');
      if (!isSilent && said.includes('PING')) socket.write('PONG\r\n');
    });
    socket.on('error', (e: NodeJS.ErrnoException) => (end ??= e.code));
    socket.on('end', () => (end ??= 'orderly'));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void broker.close());
  await once(broker, 'listening');
  const servers = [`127.0.0.1:${(broker.address() as AddressInfo).port}`];
  const link = await openLink({ name: 't', servers, transport: { kind: 'plain' } });
  link.publish('late', new Uint8Array());
  await link.close();
  expect(await eventually(() => end)).toBe('ECONNRESET');
});

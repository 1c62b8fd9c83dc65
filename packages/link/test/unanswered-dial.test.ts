import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { openLink } from '@plane3/link';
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

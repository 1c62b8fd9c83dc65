import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isReached } from '@plane3/broker';
import { expect, it, onTestFinished, vi } from 'vitest';

it('who listens is reached, also if this process gets no turn for longer than it waits', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await nextTurn();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const reached = isReached('127.0.0.1', port);
  await new Promise(process.nextTick);
  // As after a stall: timers that are due run before the sockets are looked at.
  expect(vi.getTimerCount()).toBe(1);
  vi.runAllTimers();
  expect(await reached).toBe(true);
  await once(server.close(), 'close');
  expect(await isReached('127.0.0.1', port)).toBe(false);
});

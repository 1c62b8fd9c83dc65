import type { Link } from '@plane3/link';
import { done } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsConnectionListing } from '../src/nats/listing.ts';
import { unseenServers } from '../src/pages.ts';

/** To a cluster whose brokers answer after so many ms, each without a connection. */
function linkTo(brokers: Readonly<Record<string, number>>): Link {
  let take = (_m: unknown): void => {};
  const answer = (name: string): void => {
    const server = { id: name.toUpperCase(), name, cluster: 'c' };
    const page = { server, data: { total: 0, offset: 0, connections: [] } };
    take({ data: new TextEncoder().encode(JSON.stringify(page)) });
  };
  return {
    inboxPrefix: 'inbox',
    onDenied: () => () => {},
    subscribe: async (_subject: string, onMessage: typeof take) => {
      take = onMessage;
      return done({ unsubscribe: () => (take = () => {}) });
    },
    publish: () => {
      for (const [name, afterMs] of Object.entries(brokers)) setTimeout(answer, afterMs, name);
    },
  } as unknown as Link;
}

test.each([
  [{ a: 1, b: 2 }, undefined],
  [{ a: 1 }, 'no answer of b'],
  [{ a: 1, b: 2, c: 0 }, 'c is not among the names'],
  [{ a: 1, b: 2, c: 50 }, 'c is not among the names'],
])('a roster proves nothing beside a broker that it lacks: %j', async (brokers, doubt) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const roster = ['a', 'b'];
  const listing = new NatsConnectionListing({ link: linkTo(brokers), account: 'A', roster });
  const [pages] = await Promise.all([listing.page(0, 9), vi.runAllTimersAsync()]);
  expect(pages.kind === 'done' && unseenServers(pages.value, roster)).toEqual(
    doubt && expect.stringContaining(doubt),
  );
});

// Many large answers of the broker's, which Mallory has stored where she may not write (ADR 151).
import type { Link } from '@plane3/link';
import { bucketStream, bucketSubject, historyDurable } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, expect, test } from 'vitest';
import { NAMES, World } from './world.ts';

const { prefix: P, streams, buckets } = NAMES;
const ROW_BYTES = 900_000;

let world: World;
let mallory: IssuedAgent;
let evil: Link;
async function begin(o: { storeBytesMax?: number } = {}): Promise<void> {
  world = await World.start(o);
  mallory = await world.agent('mallory');
  evil = await world.link(mallory);
}
afterEach(() => world.stop());

/** Resolves when the broker is through with them. */
async function plant(subjects: readonly string[]): Promise<void> {
  const create = `$JS.API.CONSUMER.CREATE.${streams.chat}.${historyDurable(mallory.lifecycle)}.${P}.chat.*.*.team`;
  const body = Buffer.from(JSON.stringify({ ['<'.repeat(ROW_BYTES / 6)]: 1 }));
  for (const reply of subjects) evil.publish(create, body, { reply });
  await evil.nc.request(create, body, { timeout: 30_000 });
}

const numbered = (count: number, name: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => name(n));

test('junk among the contracts, which nobody can purge, leaves room for posts and for a daemon', async () => {
  await begin({ storeBytesMax: 64 << 20 });
  const poster = await world.foreign(await world.agent('alice'));
  await plant(numbered(50, (n) => `${P}.epc.junk${n}`));
  await poster.post('team', 'x'.repeat(ROW_BYTES + 50_000));
  await world.daemon();
});

// A broker cuts off a connection for which 64 MiB wait. These are more than it sends before the first answer.
test.each([buckets.presence, buckets.membership])(
  'junk in %s is loaded no faster than it is read',
  async (bucket) => {
    await begin();
    const junk = numbered(6, (n) => bucketSubject(bucket, `junk${n}`));
    if (bucket === buckets.membership) await plant(junk);
    const daemon = await world.daemon();
    if (bucket === buckets.presence) await plant(junk);
    await expect
      .poll(() =>
        daemon.relay.captured('toServer').includes(`PUB $JS.FC.${bucketStream(bucket)}.view_`),
      )
      .toBe(true);
    await expect
      .poll(() => daemon.delivery.status().parts['membership_feed']?.state)
      .toBe('serving');
    await expect.poll(() => daemon.delivery.status().state).toBe('serving');
    expect(daemon.log.filter((l) => l.event === 'link.denied')).toEqual([]);
  },
);

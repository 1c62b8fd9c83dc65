import { JetStreamApi } from '@plane3/link';
import { bucketStream } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NAMES, SHORT_LEASE_MS, World } from './world.ts';

test('a standby takes over a lease that the broker keeps beyond its time, as after its clock was set back', async () => {
  const world = await World.start({ leaseTtlMs: 600_000 });
  onTestFinished(() => world.stop());
  const { streamInfo } = JetStreamApi.prototype;
  vi.spyOn(JetStreamApi.prototype, 'streamInfo').mockImplementation(async function (
    this: JetStreamApi,
    stream,
    o,
  ) {
    const info = await streamInfo.call(this, stream, o);
    if (info.kind === 'done' && stream === bucketStream(NAMES.buckets.lease)) {
      info.value.config.max_age = SHORT_LEASE_MS * 1e6;
      info.value.state.first_ts = new Date(Date.now() + 600_000).toISOString();
    }
    return info;
  });
  const holder = await world.daemon({ shards: 2, shard: '0' });
  const standby = await world.daemon({ shard: '1', standby: '0', standbyMs: 0 });
  holder.kill();
  await expect
    .poll(() => standby.log)
    .toContainEqual(expect.objectContaining({ event: 'shard.taken', shard: 0 }));
});

import { Caller } from '@plane3/endpoint/nats';
import { Bucket, Publisher } from '@plane3/link';
import { bucketStream, bucketSubject, lifecycleKey } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { timers } from '../src/host.ts';
import { createLogger, resolveMesh, resolveSettings, startDelivery } from '../src/index.ts';
import { must, NAMES, World } from './world.ts';

const LEASE_TTL_MS = 20_000;

// By now another daemon may have taken the same member's next request: this one would undo that.
test.each([
  ['join', 'join'],
  ['leave', 'leave'],
  // Its first write is refused for what is left of the row, and it asks what that is.
  ['join over a removed row', 'join'],
] as const)(
  'a holder that stood still in the middle of a %s changes no membership before it has the lease again',
  async (what, command) => {
    const world = await World.start({ leaseTtlMs: LEASE_TTL_MS });
    onTestFinished(() => world.stop());
    const relay = await world.relay();
    const settings = resolveSettings({ flags: { space: world.space, root: world.root }, env: {} });
    let stoodMs = 0;
    const daemon = await startDelivery({
      settings,
      log: createLogger({ space: world.space, level: 'silent' }),
      mesh: { ...resolveMesh(settings), servers: [relay.url] },
      time: { monotonicMs: () => performance.now() + stoodMs, wallMs: Date.now, ...timers },
    });
    onTestFinished(async () => void (await daemon.close()));
    const mia = await world.agent('mia');
    if (command === 'leave') await world.joinAs(mia, 'team');
    const isRemoved = what !== command;
    if (isRemoved) {
      const vault = await world.links.get('delivery-vault');
      const members = new Bucket(vault, new Publisher(vault), NAMES.buckets.members);
      must(await members.remove(`team/${lifecycleKey(mia.lifecycle)}`));
    }

    const sent = (what: string): number => relay.captured('toServer').split(`PUB ${what}`).length;
    const rows = (): number => sent(bucketSubject(NAMES.buckets.members, ''));
    const terms = (): number => sent(`${NAMES.prefix}.dinbox._fence.`);
    const before = { rows: rows(), terms: terms() };
    // It has taken the request on, and asks where the channel stream ends.
    const asks = isRemoved
      ? `STREAM.MSG.GET.${bucketStream(NAMES.buckets.members)}`
      : `STREAM.INFO.${NAMES.streams.chat}`;
    relay.onceSeen('toClient', `.${command}.local.mia.`, () =>
      relay.onceSeen('toServer', asks, () => {
        stoodMs = LEASE_TTL_MS;
      }),
    );
    const member = await world.link(mia);
    const caller = must(
      await Caller.open({ link: member, prefix: NAMES.prefix, caller: mia.lifecycle }),
    );
    await caller.call(command, { channel: 'team' }, { deadlineMs: 3_000 });
    caller.close();
    await eventually(() => terms() > before.terms);
    // Before it stood still: the refused write, or the note that a leave is begun.
    expect(rows()).toBe(before.rows + (what === 'join' ? 0 : 1));
  },
);

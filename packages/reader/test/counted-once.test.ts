import { done, refused, unknown } from '@plane3/protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;

beforeEach(async () => {
  // A purge does not say which of its entries were there.
  w = Object.assign(new World({ purgeFrom: 1 }), { removesMany: true });
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
});

const after = (ms: number) => new Promise<void>((ok) => w.time.after(ms, ok));

async function setRights(channels: readonly string[]): Promise<void> {
  w.rights.set(bob, channels);
  await Promise.all([w.reader.rightsChanged(bob), w.time.advance(2_000)]);
}

async function expectCountedOnceAfter(copy: Parameters<World['handOver']['ack']>[0]) {
  await w.time.advance(2_000);
  expect(w.store.of(bob)).toEqual([]);
  w.handOver.ack(copy);
  await w.time.advance(2_000);
  expect(w.removed).toHaveLength(1);
}

function copyInHand() {
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  return copy;
}

describe('the ack of a copy that was taken back counts no entry twice (seed 100006091)', () => {
  test('whose next copy was confirmed', async () => {
    const first = copyInHand();
    await setRights([]);
    await setRights(['general']);
    w.handOver.ack(copyInHand());
    await expectCountedOnceAfter(first);
  });

  test('that was disposed of', async () => {
    const first = copyInHand();
    await Promise.all([w.reader.dispose({ member: bob, reason: 'left' }), w.time.advance(2_000)]);
    await expectCountedOnceAfter(first);
  });

  test('that was confirmed and gone before the copy was', async () => {
    const first = copyInHand();
    const removeCopy = w.handOver.removeCopy.bind(w.handOver);
    w.handOver.removeCopy = async (copySeq) => {
      w.handOver.removeCopy = removeCopy;
      w.handOver.ack(first);
      await after(1_000);
      expect(w.store.of(bob)).toEqual([]);
      return removeCopy(copySeq);
    };
    await setRights([]);
    await expectCountedOnceAfter(first);
  });
});

test('an entry is counted once although a purge is answered before the disposal that took it', async () => {
  const remove = w.store.remove.bind(w.store);
  w.store.remove = (storeSeq) => remove(storeSeq).finally(() => after(300));
  await Promise.all([w.reader.dispose({ member: bob, reason: 'left' }), w.time.advance(3_000)]);
  expect(w.removed).toHaveLength(1);
});

describe('a removal of a disposal that goes unanswered', () => {
  async function disposeUnanswered(member: string, meanwhile: (seq: number) => Promise<unknown>) {
    const remove = w.store.remove.bind(w.store);
    w.store.remove = async (storeSeq) => {
      w.store.remove = remove;
      await meanwhile(storeSeq);
      return unknown('timeout');
    };
    const disposed = w.reader.dispose({ member, reason: 'left' });
    await w.time.advance(4_000);
    return [await disposed, w.removed.length];
  }

  test('counts the entry that it took', async () => {
    const away = w.member('away');
    w.post(away);
    expect(await disposeUnanswered(away, (seq) => w.store.remove(seq))).toEqual([done(1), 1]);
  });

  test('does not count one that left meanwhile as confirmed', async () => {
    w.handOver.ack(copyInHand());
    await w.time.settle();
    expect(await disposeUnanswered(bob, () => after(2_000))).toEqual([done(0), 1]);
  });

  // Asked again, the disposal finds nothing of an entry that one of those tries has taken.
  test.each(
    (['before', 'after'] as const).flatMap((lost) =>
      (['left', 'retired'] as const).flatMap((reason) =>
        [true, false].map((isAway) => ({ lost, reason, isAway })),
      ),
    ),
  )(
    'until it is given up leaves no room taken and no failure noted: $reason, lost $lost it, away $isAway',
    async ({ lost, reason, isAway }) => {
      w.handOver.ack(copyInHand(), { payload: 'term' });
      await w.time.settle();
      if (isAway) await w.attach(bob, 1);
      await w.time.advance(500);
      expect(w.charges.rows.size).toBe(1);
      w.store.fault = (call) => (call === 'remove' ? lost : undefined);
      const givenUp = w.reader.dispose({ member: bob, reason });
      await w.time.advance(30_000);
      expect(await givenUp).toMatchObject({ kind: 'unknown' });
      w.store.fault = () => undefined;
      const again = w.reader.dispose({ member: bob, reason });
      await w.time.advance(30_000);
      expect(await again).toMatchObject({ kind: 'done' });
      expect([w.store.of(bob), w.removed.length, w.missed, w.charges.rows.size]).toEqual([
        [],
        1,
        [],
        0,
      ]);
    },
  );
});

test('an entry is counted once although it is found malformed after it was confirmed and gone', async () => {
  await w.confirmAll(bob);
  await w.time.advance(2_000);
  const entry = w.put(bob);
  entry.body[0] = 0xff;
  w.reader.noteStored(entry);
  await w.time.settle();
  const read = w.store.read.bind(w.store);
  w.store.read = (...asked) => {
    w.store.read = read;
    return read(...asked).finally(() => after(3_000));
  };
  w.handOver.ack(copyInHand(), { payload: 'term' });
  await w.time.advance(2_500);
  w.handOver.ack(copyInHand());
  await w.time.advance(5_000);
  expect(w.removed.filter((e) => e.storeSeq === entry.storeSeq)).toHaveLength(1);
});

describe('the room of a confirmed entry (seed 100178895)', () => {
  test('is known while its removal goes unanswered', async () => {
    const removeBelow = w.store.removeBelow.bind(w.store);
    w.store.removeBelow = (...args) => removeBelow(...args).finally(() => after(3_000));
    expect(w.reader.confirmedOf(bob)).toBeUndefined();
    w.handOver.ack(copyInHand());
    await w.time.advance(1_000);
    const meanwhile = w.reader.confirmedOf(bob);
    await w.time.advance(3_000);
    expect(meanwhile).toEqual({ entries: 1, bytes: w.removed[0]?.bodyBytes });
    expect([w.reader.confirmedOf(bob), w.missed]).toEqual([undefined, []]);
  });

  test('is told when a killed broker had brought it back, though it is counted once', async () => {
    const stored = w.store.of(bob);
    w.handOver.ack(copyInHand());
    await w.time.advance(2_000);
    for (const entry of stored) w.store.entries.set(entry.storeSeq, entry);
    await Promise.all([w.reader.dispose({ member: bob, reason: 'left' }), w.time.advance(2_000)]);
    expect([w.store.of(bob).length, w.removed.length, w.missed.length]).toEqual([0, 1, 1]);
  });

  test('is told when somebody else has removed it', async () => {
    w.store.removeBelow = async () => refused('permission-denied');
    for (const { storeSeq } of w.store.of(bob)) await w.store.remove(storeSeq);
    w.handOver.ack(copyInHand());
    await w.time.advance(2_000);
    expect([w.removed.length, w.missed.length]).toEqual([0, 1]);
  });
});

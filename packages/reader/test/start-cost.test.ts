import { describe, expect, test } from 'vitest';
import { World } from './world.ts';

// Nothing is handed over to anybody until a start is through, and on a cluster each entry is a question (ADR 138).

const PAGE = 8;
const BACKLOG = 50 * PAGE;
const ANSWER_MS = 100;

/** What an earlier term leaves of the entries that these members have in hand. */
const LEFT: Record<string, (w: World, members: readonly string[]) => Promise<unknown>> = {
  'a copy': async () => {},
  'a mark': marked,
  'a mark whose entry is gone': async (w, members) => {
    await marked(w, members);
    for (const e of w.store.entries.values())
      if (e.channel === 'general') w.store.entries.delete(e.storeSeq);
  },
  'a confirmation that only the process knows': async (w, members) => {
    w.marks.fault = () => true;
    await marked(w, members);
    await w.reader.stop({ retract: false });
    w.marks.fault = () => false;
  },
};

async function marked(w: World, members: readonly string[]): Promise<void> {
  w.mayLeave = () => false;
  for (const member of members) await w.confirmAll(member);
  await w.time.advance(1_000);
  for (const member of members)
    for (const copy of w.handOver.of(member)) await w.handOver.removeCopy(copy.copySeq);
}

async function world(count: number): Promise<[World, string[]]> {
  const w = new World({ pageEntries: PAGE });
  w.unremoved = new Map();
  const members = w.members(count);
  await w.boot();
  return [w, members];
}

/** How long the next daemon takes to start where the broker takes {@link ANSWER_MS} for each of these questions. */
async function answersAwaited(w: World): Promise<number> {
  const late =
    <A extends unknown[], R>(ask: (...asked: A) => Promise<R>) =>
    (...asked: A): Promise<R> =>
      new Promise<void>((ok) => w.time.after(ANSWER_MS, ok)).then(() => ask(...asked));
  w.store.read = late(w.store.read.bind(w.store));
  w.handOver.keptAckOf = late(w.handOver.keptAckOf.bind(w.handOver));
  Object.assign(w.marks, { savedAtMs: late(async () => ({ kind: 'done', value: undefined })) });
  let isThrough = false;
  const booted = w.boot().then(() => (isThrough = true));
  let answers = 0;
  for (await w.time.advance(0); !isThrough; answers++) await w.time.advance(ANSWER_MS);
  await booted;
  return answers;
}

describe.each(Object.entries(LEFT))('behind %s', (what, leave) => {
  test('a start reads nothing of what waits before and behind it', async () => {
    const [w, members] = await world(1);
    const [bob = ''] = members;
    const backlog = () => Array.from({ length: BACKLOG }, () => w.put(bob, { channel: 'closed' }));
    w.memberships.set(bob, 'closed', 1, { kind: 'open', incarnation: 'chat1', joinCursor: 0 });
    backlog();
    w.put(bob);
    await w.attach(bob);
    await w.time.advance(1_000);
    expect(w.handOver.of(bob)).toHaveLength(1);
    await leave(w, members);
    backlog();
    expect(await answersAwaited(w)).toBeLessThanOrEqual(3);
    expect(w.reader.status().counters).toMatchObject({
      adopted: Number(what === 'a copy'),
      confirmedAtStart: Number(what !== 'a copy' && !what.endsWith('gone')),
    });
  });

  test('a start asks about several members at once', async () => {
    const [w, members] = await world(64);
    for (const member of members) {
      await w.attach(member);
      w.post(member);
    }
    await w.time.advance(1_000);
    await leave(w, members);
    expect(await answersAwaited(w)).toBeLessThanOrEqual(members.length / 2);
  });
});

test('a start asks about several copies of a member at once', async () => {
  const [w, [bob = '']] = await world(1);
  w.handOver.makeDurable(bob);
  await w.attach(bob);
  const posts = Array.from({ length: 64 }, () => w.post(bob));
  await w.time.advance(1_000);
  for (const copy of w.handOver.of(bob)) w.handOver.ack(copy, { heard: false });
  expect(await answersAwaited(w)).toBeLessThanOrEqual(posts.length / 2);
  expect(w.reader.status().counters.confirmedAtStart).toBe(posts.length);
});

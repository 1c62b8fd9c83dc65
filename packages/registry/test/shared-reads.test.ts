import { done, type Lifecycle, type Outcome } from '@plane3/protocol';
import {
  DEFAULT_SETTINGS,
  type Frontier,
  type FrontierReader,
  type JoinPlace,
  type MembershipRow,
  type RegistryPorts,
} from '@plane3/registry';
import { describe, expect, it } from 'vitest';
import { PortQuestions } from '../src/ask-port.ts';
import { alice, bob, Held, ok, Space, started } from './rig.ts';

const uid = (n: number): string => n.toString(36).padStart(26, '0');
const agent = (n: number): Lifecycle => ({ owner: 'local', actor: `m${n}`, uid: uid(n) });

/** Counts what is asked of the channel stream and of the members store. */
class Counted implements FrontierReader {
  reads = 0;
  readonly ages: number[] = [];
  agesOpen = 0;
  agesOpenMax = 0;
  readonly #space: Space;
  constructor(space: Space) {
    this.#space = space;
  }
  read(): Promise<Outcome<Frontier>> {
    this.reads++;
    return this.#space.chat.read();
  }
  lastLeftOf: FrontierReader['lastLeftOf'] = (place) => this.#space.chat.lastLeftOf(place);
  async ageBehind(cursor: number): Promise<Outcome<number | undefined>> {
    this.ages.push(cursor);
    this.agesOpenMax = Math.max(this.agesOpenMax, ++this.agesOpen);
    await new Promise((r) => setImmediate(r));
    this.agesOpen--;
    return this.#space.chat.ageBehind(cursor);
  }
}

async function burst(
  n: number,
  posts: number,
  claim: (i: number) => number | undefined,
  joinsMax = n,
) {
  const space = new Space();
  for (let i = 0; i < posts; i++) space.post('team');
  space.decided = posts;
  const frontier = new Counted(space);
  let storeSeqs = 0;
  const p = await started(space, {
    ports: { frontier },
    settings: { requestsMax: n, joinsMax, windowPosts: 1_000 },
    store: (s) => {
      const lastSeq = s.lastSeq.bind(s);
      return Object.assign(s, {
        lastSeq: () => {
          storeSeqs++;
          return lastSeq();
        },
      });
    },
  });
  frontier.reads = 0;
  const answers = await Promise.all(
    Array.from({ length: n }, (_, i) => {
      const joinCursor = claim(i);
      const request = { lifecycle: agent(i), channel: 'team' };
      return p.registry.join(joinCursor === undefined ? request : { ...request, joinCursor });
    }),
  );
  return { space, frontier, storeSeqs, joined: answers.map(ok) };
}

describe('a burst of joins', () => {
  it('of 4,000 lifecycles at once reads the positions for many at a time, not once each', async () => {
    const { frontier, storeSeqs, joined } = await burst(4_000, 3, () => undefined);
    expect(joined.every((j) => j.joinCursor === 3)).toBe(true);
    // Those that are activated together look at its end once more.
    expect(frontier.reads).toBeLessThanOrEqual(5 + 4_000 / DEFAULT_SETTINGS.catchUpsMax);
    expect(storeSeqs).toBeLessThanOrEqual(5);
    expect(frontier.ages).toEqual([]);
  });

  it('reads the positions for many at a time also where only some are worked on', async () => {
    const { frontier, storeSeqs } = await burst(4_000, 3, () => undefined, 256);
    expect(Math.max(frontier.reads, storeSeqs)).toBeLessThan(800);
  });

  it('that claim the frontier itself, or more than the window, reads no age', async () => {
    const at = await burst(50, 2_000, () => 2_000);
    expect(at.joined.every((j) => j.cursorSource === 'client')).toBe(true);
    expect(at.frontier.ages).toEqual([]);
    const far = await burst(50, 2_000, (i) => i);
    expect(far.joined.every((j) => j.lost !== undefined)).toBe(true);
    expect(far.frontier.ages).toEqual([]);
  });

  it('that claim one cursor reads its age a few times', async () => {
    const { frontier, joined } = await burst(1_000, 10, () => 7);
    expect(joined.every((j) => j.joinCursor === 7)).toBe(true);
    expect(frontier.ages.length).toBeLessThanOrEqual(5);
  });

  it('that claim different cursors reads each age, a bounded number at a time', async () => {
    const { frontier, joined } = await burst(500, 500, (i) => i);
    expect(joined.map((j) => j.joinCursor)).toEqual(Array.from({ length: 500 }, (_, i) => i));
    expect(new Set(frontier.ages).size).toBe(500);
    expect(frontier.agesOpenMax).toBeLessThanOrEqual(8);
    expect(frontier.agesOpenMax).toBeGreaterThan(1);
  });

  it('whose age cannot be read is tried again, with everything read anew', async () => {
    const space = new Space();
    for (let i = 0; i < 5; i++) space.post('team');
    const ages = new Held<number, number | undefined>();
    const p = await started(space, {
      ports: { frontier: space.frontierWith({ ageBehind: (c) => ages.call(c) }) },
    });
    const asked = p.registry.join({ lifecycle: alice, channel: 'team', joinCursor: 2 });
    await expect.poll(() => ages.waiting.length).toBe(1);
    ages.waiting[0]?.go({ kind: 'unknown', cause: 'lost' });
    await expect.poll(() => p.timers.size).toBe(2);
    p.timers.run(100);
    await expect.poll(() => ages.waiting.length).toBe(2);
    ages.waiting[1]?.go(done(0));
    expect(ok(await asked)).toMatchObject({ joinCursor: 2, cursorSource: 'client' });
  });
});

it('the places of joins are read eight at a time, and those that are equal once', async () => {
  const asked: number[] = [];
  let [open, openMax] = [0, 0];
  const lastLeftOf = async ({ seq }: JoinPlace) => {
    asked.push(seq);
    openMax = Math.max(openMax, ++open);
    await new Promise((r) => setImmediate(r));
    open--;
    return done({ seq, isLost: false });
  };
  const questions = new PortQuestions({ frontier: { lastLeftOf } } as RegistryPorts);
  const rows = Array.from({ length: 400 }, (_, n) => {
    const joinedBehind = { seq: n % 40, atMs: 1_000.5 };
    return { past: [{}], joinCursor: joinedBehind.seq, joinedBehind } as unknown as MembershipRow;
  });
  expect(await questions.isAnyCarriedTooFar(rows)).toEqual(done(false));
  expect([asked.length, openMax]).toEqual([40, 8]);
});

it('a leave never uses a frontier that was being read before it asked', async () => {
  const space = new Space();
  /** Answers with the end of the stream as it was when the read began, when it is let go. */
  const held: (() => void)[] = [];
  let holding = false;
  const read = async (): Promise<Outcome<Frontier>> => {
    const seen = await space.chat.read();
    if (holding) await new Promise<void>((go) => held.push(go));
    return seen;
  };
  const p = await started(space, {
    ports: { frontier: space.frontierWith({ read }) },
  });
  ok(await p.registry.join({ lifecycle: alice, channel: 'team' }));
  holding = true;
  const joining = p.registry.join({ lifecycle: bob, channel: 'team' });
  await expect.poll(() => held.length).toBe(1);
  const leaving = p.registry.leave({ lifecycle: alice, channel: 'team' });
  space.post('team');
  p.decide(); // still a member: this post is copied
  expect(space.copiesOf(alice)).toHaveLength(1);
  holding = false;
  held[0]?.();
  expect(ok(await joining)).toMatchObject({ joinCursor: 0 });
  expect(ok(await leaving)).toMatchObject({ leaveCursor: 1, disposed: 1 });
});

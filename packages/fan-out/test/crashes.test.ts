// Processes that end without a word: at a post, or of something else.
import { type FanOut, Trials } from '@plane3/fan-out';
import { CALM_AFTER_MS, done } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import type { PostNote } from '../src/ports.ts';
import { breathe, key, peer, World } from './world.ts';

/** Shards of one process after another. Each has its own store and note, and all have the same posts. */
class Processes {
  readonly worlds: World[];
  readonly notes: (PostNote | undefined)[] = [];
  count = 0;
  isDead = false;
  /** Posts that end whoever decides them. */
  deadly: readonly number[] = [];
  /** Called with each note once it is stored, before its answer. */
  onNote: (note: PostNote | undefined) => void = () => {};

  constructor(shards: number, posts: number) {
    this.worlds = Array.from({ length: shards }, () => {
      const w = new World();
      w.directory.join(peer('bob'), 'team', 0, 1);
      for (let i = 0; i < posts; i++) w.post({ from: 'ann', channel: 'team', text: `${i}` });
      const membersOf = w.directory.membersOf.bind(w.directory);
      w.directory.membersOf = (channel, seq) => {
        if (this.deadly.includes(seq)) this.die();
        return membersOf(channel, seq);
      };
      return w;
    });
  }

  /** Nothing of it is stored any more. Its last turns pass before the next one starts. */
  die(): void {
    this.isDead = true;
    for (const w of this.worlds) w.inbox.raiseFence();
  }

  /** The next one, until it is dead or has nothing to do. Another shard is first each time. */
  async live(): Promise<FanOut[]> {
    const mine = ++this.count;
    const trials = new Trials();
    const isAlive = () => mine === this.count && !this.isDead;
    this.isDead = false;
    const fanOuts = this.worlds.map((_, n) => {
      const shard = (n + mine) % this.worlds.length;
      const w = this.worlds[shard] as World;
      const write = async (note: PostNote | undefined) => {
        if (!isAlive()) return new Promise<never>(() => {});
        this.notes[shard] = note;
        this.onNote(note);
        await breathe();
        return done(undefined);
      };
      w.ports = { trials, journal: { read: async () => done(this.notes[shard]), write } };
      const { fanOut } = w.daemon();
      void fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: `d${mine}` });
      return fanOut;
    });
    for (let i = 0; i < 200 && !this.isDead; i++) await breathe();
    return fanOuts;
  }

  /** Starts them until one lives, and lets that finish. */
  async untilOneLives(): Promise<void> {
    let fanOuts = await this.live();
    while (this.isDead && this.count < 40) fanOuts = await this.live();
    for (let i = 0; i < 20; i++) {
      for (const w of this.worlds) w.time.advance(100);
      await breathe();
    }
    expect(fanOuts.map((f) => f.status().cursorLag)).toEqual(fanOuts.map(() => 0));
  }

  expectBuried(seqs: readonly number[]): void {
    for (const w of this.worlds) {
      const buried = new Set(w.dead.burials.map((b) => `${b.post.seq} ${b.reason}`));
      expect([...buried]).toEqual(seqs.map((seq) => `${seq} crashed`));
      const others = w.chat.posts.filter((p) => !seqs.includes(p.seq));
      expect(w.copies().sort()).toEqual(others.map((p) => `${p.seq}>${key('bob')}/1`));
    }
  }
}

// Two that end unwarned, three at each such post, and the one that lives.
test.each([
  { shards: 1, deadly: [3], processes: 6 },
  { shards: 8, deadly: [3], processes: 6 },
  { shards: 1, deadly: [3, 4], processes: 9 },
  { shards: 4, deadly: [1, 2, 5], processes: 12 },
])(
  'posts $deadly end process after process of $shards shards: they are buried, and no other',
  async ({ shards, deadly, processes }) => {
    const p = Object.assign(new Processes(shards, 5), { deadly });
    await p.untilOneLives();
    p.expectBuried(deadly);
    expect(p.count).toBe(processes);
  },
);

test('what is known of such a post outlasts processes that end before they are back at it', async () => {
  const p = Object.assign(new Processes(1, 3), { deadly: [2] });
  p.onNote = () => p.count % 2 === 0 && p.die();
  await p.untilOneLives();
  p.expectBuried([2]);
});

test('a post that waits is not what ends the processes that are killed meanwhile', async () => {
  const p = new Processes(2, 1);
  for (const w of p.worlds) w.directory.current = false;
  for (let i = 0; i < 8; i++) {
    await p.live();
    p.die();
  }
  for (const w of p.worlds) w.directory.current = true;
  await p.untilOneLives();
  p.expectBuried([]);
});

test.each([
  ['that each has judged, though none has stored its copies', 1, []],
  ['that one has judged between two who ended at its trial and the next two', 1, [3, 4, 6, 7]],
  ['that was judged so beside a shard which is long past it', 2, [3, 4, 6, 7]],
])('nor is one %s', async (_, shards, endAtTrial: number[]) => {
  const p = new Processes(shards, 1);
  const [w] = p.worlds as [World];
  const daemon = w.daemon.bind(w);
  vi.spyOn(w, 'daemon').mockImplementation(() => {
    const d = daemon();
    if (p.count < 8) w.store.put = () => {};
    return d;
  });
  p.onNote = (note) => endAtTrial.includes(p.count) && note?.handling && p.die();
  while (p.count < 7) {
    await p.live();
    p.die();
  }
  await p.untilOneLives();
  p.expectBuried([]);
});

test('another post under the sequence of a buried one is copied', async () => {
  const p = Object.assign(new Processes(1, 1), { deadly: [1] });
  for (let i = 0; i < 5; i++) await p.live();
  const [w] = p.worlds as [World];
  w.chat.posts = w.chat.posts.map((post) => ({ ...post, storedAtMs: post.storedAtMs + 1 }));
  p.deadly = [];
  await p.untilOneLives();
  p.expectBuried([]);
});

test('a catch-up does not read a post that was buried so', async () => {
  const p = Object.assign(new Processes(1, 3), { deadly: [2] });
  let [f] = await p.live();
  while (p.isDead) [f] = await p.live();
  const [w] = p.worlds as [World];
  w.directory.join(peer('eve'), 'team', 0, 1);
  const asked = { member: key('eve'), channel: 'team', generation: 1, from: 0, to: 3 };
  const caught = f?.catchUp(asked);
  await w.settle(f as FanOut);
  expect(await caught).toMatchObject({ value: { copied: 2 } });
});

test('each shard that has buried such a post remembers it: the next process may have no other', async () => {
  const p = Object.assign(new Processes(3, 3), { deadly: [2] });
  await p.untilOneLives();
  expect(p.notes.map((note) => note?.suspects)).toMatchObject(Array(3).fill([{ seq: 2, ends: 3 }]));
});

test('orderly ends, and crashes far apart, have no post named', async () => {
  const p = new Processes(1, 0);
  const [w] = p.worlds as [World];
  p.onNote = (note) => expect(note?.handling).toBeUndefined();
  for (let i = 0; i < 8; i++) {
    w.post({ from: 'ann', channel: 'team' });
    const [f] = await p.live();
    if (i < 4) await Promise.all([f?.stop(), w.settle(f as FanOut, 20)]);
    expect(p.notes[0]?.ends).toBe([undefined, 0, 1][Math.min(2, Math.max(0, i - 3))]);
    if (i < 4) continue;
    p.die();
    w.time.advance(700_000);
  }
});

test('a process that lives for a minute names no post any more', async () => {
  const p = new Processes(1, 0);
  const [w] = p.worlds as [World];
  p.notes[0] = { incarnation: 'earlier', at: w.time.wallMs(), ends: 5 };
  const named: unknown[] = [];
  p.onNote = (note) => note?.handling && named.push(note.handling.seq);
  const [f] = await p.live();
  for (const ms of [0, CALM_AFTER_MS]) {
    w.time.advance(ms);
    w.post({ from: 'ann', channel: 'team' });
    expect(await w.settle(f as FanOut)).toBe(true);
  }
  expect([named, p.notes[0]?.ends]).toEqual([[1], 0]);
});

test.each([0, 1, 2, 3, 5])('a stop %i turns into a careful start leaves no note', async (turns) => {
  const w = new World();
  w.post({ from: 'ann', channel: 'team' });
  const earlier = { incarnation: 'earlier', at: w.time.wallMs(), ends: 5 };
  let note: PostNote | undefined = earlier;
  const read = () => breathe().then(() => done(note));
  const write = (next: PostNote | undefined) => {
    note = next;
    return breathe().then(() => done(undefined));
  };
  w.ports = { journal: { read, write } };
  const { fanOut } = w.daemon();
  void fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'this' });
  for (let i = 0; i < turns; i++) await breathe();
  await Promise.all([fanOut.stop(), w.settle(fanOut, 30)]);
  expect([undefined, earlier]).toContain(note);
});

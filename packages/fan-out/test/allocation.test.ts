import { MemoryCopyStore } from '@plane3/fan-out/memory';
import { expect, test } from 'vitest';
import type { Answer } from '../src/model.ts';
import type { CopyToStore } from '../src/ports.ts';
import { breathe, peer, World } from './world.ts';

/** Answers like a broker and keeps nothing, so that what is allocated is nearly all fan-out's own. */
class ThriftyStore extends MemoryCopyStore {
  private open: ((answer: Answer) => void)[] = [];
  private storeSeq = 0;

  override put(_copy: CopyToStore, onAnswer: (answer: Answer) => void): void {
    this.open.push(onAnswer);
  }

  answerAll(): void {
    for (const onAnswer of this.open.splice(0))
      onAnswer({ kind: 'stored', storeSeq: ++this.storeSeq, duplicate: false });
  }
}

const COPIES = 1_000;
const ROUNDS = 30;
/** Until the code is compiled. */
const WARM_UP = 10;

/**
 * Bytes of heap that a copy takes on its way through fan-out, garbage included: collecting it is the
 * largest single part of what a copy costs. Counted between collections, so it is the same on a busy
 * machine. Whoever needs less lowers the number; whoever has to raise it says why.
 */
test.each([
  { members: 10, bytesMax: 3_000 },
  { members: 100, bytesMax: 1_800 },
])('a copy for one of $members members takes at most $bytesMax bytes of heap', async (c) => {
  const world = new World();
  for (let i = 0; i < c.members; i++) world.directory.join(peer(`m${i}`), 'team', 0, i + 1);
  const posts = COPIES / c.members;
  world.chat.perSubjectMax = posts;
  const store = new ThriftyStore(world.inbox);
  const { fanOut } = world.daemon({}, store);
  await fanOut.start({ fenceSeq: world.inbox.raiseFence(), incarnation: 'd' });
  const rounds: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const before = process.memoryUsage().heapUsed;
    for (let i = 0; i < posts; i++) world.post({ from: 'alice', channel: 'team' });
    while (fanOut.status().counters.copies < (round + 1) * COPIES) {
      store.answerAll();
      await breathe();
    }
    if (round >= WARM_UP) rounds.push((process.memoryUsage().heapUsed - before) / COPIES);
  }
  const whole = rounds.filter((bytes) => bytes > 0).sort((a, b) => a - b);
  // The lower quartile: compiling adds to some rounds, more of them on a busy machine; a collection takes from a few.
  expect(whole[Math.floor(whole.length / 4)]).toBeLessThan(c.bytesMax);
});

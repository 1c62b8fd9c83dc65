import { getHeapStatistics } from 'node:v8';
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
/** Code that is not fully compiled takes more, and on Node 26 that lasts for some 120 rounds. */
const ROUNDS = 200;

/** Ever, so no collection lowers it. */
const allocatedBytes = (): number => getHeapStatistics().total_allocated_bytes;

/**
 * Bytes of heap that a copy takes on its way through fan-out, garbage included: collecting it is the
 * largest single part of what a copy costs. Of the best round: whatever else happens can only add.
 * Whoever needs less lowers the number; whoever has to raise it says why.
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
    const before = allocatedBytes();
    for (let i = 0; i < posts; i++) world.post({ from: 'alice', channel: 'team' });
    while (fanOut.status().counters.copies < (round + 1) * COPIES) {
      store.answerAll();
      await breathe();
    }
    rounds.push((allocatedBytes() - before) / COPIES);
  }
  expect(Math.min(...rounds)).toBeLessThan(c.bytesMax);
});

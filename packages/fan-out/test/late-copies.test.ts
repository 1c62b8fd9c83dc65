import {
  type Copy,
  type Decision,
  type Event,
  type FanOutCursor,
  initial,
  type Post,
  step,
} from '@plane3/fan-out';
import { expect, test } from 'vitest';
import { key } from './world.ts';

const post = (seq: number): Post => ({
  seq,
  subject: '',
  body: new Uint8Array(0),
  storedAtMs: seq,
  brokerHeaders: [],
  pending: 0,
});

const unknown = { kind: 'unknown', cause: 'no answer' } as const;
const stored = (storeSeq: number) => ({ kind: 'stored', storeSeq, duplicate: false }) as const;
const written = (ds: readonly Decision[]): FanOutCursor =>
  ds.flatMap((d) => (d.kind === 'write-cursor' ? [d.cursor] : []))[0] as FanOutCursor;

/** A machine that runs, with its cursor at 11 in the store. */
function running() {
  const state = initial();
  const tell = (event: Event): readonly Decision[] => step(state, event).decisions;
  /** The copy that a post causes. */
  const take = (seq: number): Copy => {
    tell({ kind: 'post', post: post(seq) });
    const frame = new Uint8Array(0);
    const plan = {
      post: state.waiting.at(0) as Post,
      sound: { seq, channel: 'a', from: 's', mentions: [], storedAtMs: seq, frame },
      copies: [{ member: key('bob'), generation: 1, kind: 'durable' } as const],
      burial: undefined,
      mentions: [],
      signature: undefined,
    };
    const [copy] = tell({ kind: 'decided', plan }).flatMap((d) =>
      d.kind === 'publish' ? [d.copy] : [],
    );
    return copy as Copy;
  };
  /** The scan finds nothing up to `storeSeq`, and the cursor comes to lie behind it. */
  const recover = (storeSeq: number): void => {
    const source = { incarnation: 'c', firstSeq: 1, lastSeq: 2 };
    const found = { slots: new Map(), buried: new Set<number>(), foundThrough: 0, deadSeq: 0 };
    const cursor = written(
      tell({ kind: 'recovered', cursor: state.cursor, source, storeSeq, ...found }),
    );
    tell({ kind: 'cursor-answered', cursor, answer: stored(storeSeq + 1) });
    tell({ kind: 'opened' });
  };
  tell({ kind: 'start', options: { fromSeqIfNoCursor: 1, onRecreated: 'refuse' } });
  recover(10);
  return { tell, take, recover };
}

test('a copy of the next post that is stored already lies above the floor of the cursor', () => {
  const { tell, take } = running();
  const [first, , third] = [take(1), take(2), take(3)] as const;
  tell({ kind: 'answered', copy: third, answer: stored(14) });
  const cursor = written(tell({ kind: 'answered', copy: first, answer: stored(12) }));
  // That of post 2 lies at 13, and its answer is under way.
  expect(cursor.seq).toBe(1);
  expect(cursor.storeFloor).toBeLessThan(13);
});

test('a copy that reaches the store after the scan that looked for it lies above the floor of the cursor', () => {
  const { tell, take, recover } = running();
  for (const copy of [take(1), take(2)]) tell({ kind: 'answered', copy, answer: unknown });
  tell({ kind: 'retry' });
  recover(12);
  // Now that of post 2 comes to lie at 14, which nobody knows before it is written again.
  const again = take(1);
  const next = written(tell({ kind: 'answered', copy: again, answer: stored(20) }));
  // A daemon that starts with this cursor would not find it, and store another one.
  expect(next.seq).toBe(1);
  expect(next.storeFloor).toBeLessThan(14);
  tell({ kind: 'cursor-answered', cursor: next, answer: stored(21) });
  const last = written(tell({ kind: 'answered', copy: take(2), answer: stored(22) }));
  expect(last).toMatchObject({ seq: 2, storeFloor: 22 });
});

test.each([
  { present: true, next: ['announce', 'write-cursor'] },
  { present: false, next: ['publish'] },
  { present: undefined, next: [] },
] as const)('a duplicate is what it reads back as: $present', ({ present, next }) => {
  const { tell, take } = running();
  const copy = take(1);
  tell({ kind: 'answered', copy, answer: { ...stored(12), duplicate: true } });
  const kinds = tell({ kind: 'verified', copy, storeSeq: 12, present, cause: '' }).map(
    (d) => d.kind,
  );
  expect(kinds.filter((k) => ['announce', 'write-cursor', 'publish'].includes(k))).toEqual(next);
});

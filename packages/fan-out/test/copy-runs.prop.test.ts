import { HEADER } from '@plane3/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Answer } from '../src/model.ts';
import { CopyRuns } from '../src/nats/copy-runs.ts';
import type { CopyToStore } from '../src/ports.ts';

type OnAnswer = (answer: Answer) => void;

interface Sent {
  readonly id: string;
  /** Message id that has to be the stream's last; undefined: it names the fence. */
  readonly behind: string | undefined;
  readonly onAnswer: OnAnswer | undefined;
}

/** What the broker and the network do to one message. */
interface Fate {
  /** Somebody else's message lies right before it. */
  readonly foreign: boolean;
  readonly refused: boolean;
  /** Its answer does not come; `late`: it is itself stored only after so many others. */
  readonly lost: boolean;
  readonly late: number;
}

const fate = fc.record({
  foreign: fc.constant(false),
  refused: fc.constant(false),
  lost: fc.constant(false),
  late: fc.constant(0),
});
const bad = fc.record({
  foreign: fc.boolean(),
  refused: fc.boolean(),
  lost: fc.boolean(),
  late: fc.nat(6),
});
const fates = fc.array(fc.oneof({ weight: 6, arbitrary: fate }, { weight: 1, arbitrary: bad }), {
  maxLength: 120,
});

/** As the broker treats ids and expectations (nats-server 2.14.0, also held by the contract suite). */
class StreamModel {
  readonly stored: string[];
  readonly #sent: (Sent & { late?: number })[] = [];
  readonly #fates: Fate[];

  constructor(of: readonly Fate[], had: readonly string[] = []) {
    this.#fates = [...of];
    this.stored = [...had];
  }

  /** Its sender hears nothing; it is stored when the answered function is called. */
  delayOne(): () => void {
    const message = this.#sent.shift() as Sent;
    message.onAnswer?.({ kind: 'unknown', cause: 'lost' });
    return () => void this.#store(message, false);
  }

  send(message: Sent): void {
    this.#sent.push(message);
  }

  /** True: something was on its way. */
  takeOne(): boolean {
    const message = this.#sent.shift();
    if (message === undefined) return false;
    const f = this.#fates.shift();
    if (f?.foreign) this.stored.push('');
    if (f?.lost) {
      message.onAnswer?.({ kind: 'unknown', cause: 'lost' });
      this.#sent.splice(f.late, 0, { ...message, onAnswer: undefined });
      return true;
    }
    const answer = this.#store(message, f?.refused ?? false);
    message.onAnswer?.(answer);
    return true;
  }

  #store({ id, behind }: Sent, refused: boolean): Answer {
    const at = this.stored.indexOf(id);
    if (at >= 0) return { kind: 'stored', storeSeq: at + 1, duplicate: true };
    if (refused || (behind !== undefined && behind !== this.stored.at(-1)))
      return { kind: 'refused', reason: 'rejected', detail: '' };
    this.stored.push(id);
    return { kind: 'stored', storeSeq: this.stored.length, duplicate: false };
  }
}

function runsOn(stream: StreamModel, holder = ''): CopyRuns {
  const idsOf = (own: readonly (readonly [string, string])[] | undefined) => {
    const lines = new Map(own);
    return { id: lines.get(HEADER.msgId) ?? '', behind: lines.get(HEADER.expectLastId) };
  };
  return new CopyRuns({
    subjects: 's.',
    core: {
      together: (publish) => publish(),
      publish: (_subject, _body, _shared, own) => {
        stream.send({ ...idsOf(own), onAnswer: undefined });
        return { kind: 'done', value: undefined };
      },
    },
    lane: {
      publish: (_subject, _body, _shared, own, onAnswer) =>
        stream.send({ ...idsOf(own), onAnswer }),
    },
    aloneMin: 1,
    idOf: ({ messageId }) => messageId + holder,
    alone: ({ messageId }, onAnswer) =>
      stream.send({ id: messageId + holder, behind: undefined, onAnswer }),
  });
}

const copyOf = (i: number): CopyToStore => ({
  member: `local.m${i}.u`,
  shared: [],
  messageId: `copy ${i}`,
  body: new Uint8Array(1),
});

test('whatever comes between, is refused, lost or late: what is told to be stored lies there, once', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 1, max: 9 }), { maxLength: 8 }),
      fates,
      fc.uniqueArray(fc.nat(30), { maxLength: 6 }), // there since before a restart
      async (bursts, of, had) => {
        const stream = new StreamModel(
          of,
          had.map((i) => `copy ${i}`),
        );
        const runs = runsOn(stream);
        const told = new Map<number, number>();
        let next = 0;
        let open = 0;
        const put = (i: number): void => {
          open++;
          runs.put(copyOf(i), (answer) => {
            open--;
            if (answer.kind === 'stored') told.set(i, answer.storeSeq);
            else if (answer.kind === 'unknown') put(i); // as fan-out does, under the same id
          });
        };
        for (const burst of bursts) {
          for (let n = 0; n < burst; n++) put(next++);
          await Promise.resolve();
          for (let n = 0; n < burst / 2; n++) stream.takeOne();
        }
        for (;;) {
          await Promise.resolve();
          if (!stream.takeOne()) break;
        }
        expect(open).toBe(0);
        for (const [i, storeSeq] of told) expect(stream.stored[storeSeq - 1]).toBe(`copy ${i}`);
        const ids = stream.stored.filter((id) => id !== '');
        expect(new Set(ids).size).toBe(ids.length);
      },
    ),
    { numRuns: 5_000 },
  );
});

test('of a run that nothing disturbs two copies are acknowledged, and all are told where they lie', async () => {
  const stream = new StreamModel([]);
  let acknowledged = 0;
  const { send } = stream;
  stream.send = (message) => {
    if (message.onAnswer !== undefined) acknowledged++;
    send.call(stream, message);
  };
  const runs = runsOn(stream);
  const answers: Answer[] = [];
  for (let i = 0; i < 64; i++) runs.put(copyOf(i), (answer) => answers.push(answer));
  while (stream.takeOne());
  expect(acknowledged).toBe(2);
  expect(answers).toEqual(
    Array.from({ length: 64 }, (_, i) => ({ kind: 'stored', storeSeq: i + 1, duplicate: false })),
  );
});

test('an earlier attempt that is stored in the midst of a run does not stand for the copy before it', async () => {
  const usual = { foreign: false, refused: false, lost: false, late: 0 };
  const stream = new StreamModel([usual, { ...usual, refused: true }]);
  const runs = runsOn(stream);
  const told = new Map<number, Answer>();
  const put = (i: number): void => runs.put(copyOf(i), (answer) => told.set(i, answer));
  put(3);
  await Promise.resolve();
  const storeLate = stream.delayOne();
  for (const i of [1, 2, 3, 4]) put(i);
  await Promise.resolve();
  stream.takeOne();
  stream.takeOne(); // refused
  stream.stored.push(''); // somebody else's
  storeLate();
  while (stream.takeOne());
  for (const [i, answer] of told)
    if (answer.kind === 'stored') expect(stream.stored[answer.storeSeq - 1]).toBe(`copy ${i}`);
  expect(told.size).toBe(4);
});

test.each([0, 2, 4])(
  'whatever number %i throws when it is told, all others are told too',
  async (bad) => {
    const stream = new StreamModel([]);
    const runs = runsOn(stream);
    const told: number[] = [];
    for (let i = 0; i < 5; i++)
      runs.put(copyOf(i), () => {
        told.push(i);
        if (i === bad) throw new Error('a defect of the caller');
      });
    await Promise.resolve();
    const faults: unknown[] = [];
    for (let isLeft = true; isLeft;)
      try {
        isLeft = stream.takeOne();
      } catch (e) {
        faults.push(e); // as the lane does, for which it is an event
      }
    expect(told).toEqual([0, 1, 2, 3, 4]);
    expect(faults).toHaveLength(1);
  },
);

test('what a predecessor with other members left in its socket does not stand for a copy', async () => {
  const stream = new StreamModel([]);
  const before = runsOn(stream, ' of the last holder');
  const posts = [1, 3, 9, 4];
  for (const i of posts) before.put(copyOf(i), () => {});
  await Promise.resolve();
  const [, ...notFirst] = posts.map(() => stream.delayOne()); // the fence is for the first one
  const runs = runsOn(stream, ' of this one');
  const told = new Map<number, Answer>();
  for (const i of [1, 2, 3, 4, 5]) runs.put(copyOf(i), (answer) => told.set(i, answer));
  await Promise.resolve();
  stream.takeOne();
  for (const store of notFirst) store();
  while (stream.takeOne());
  expect(stream.stored).toEqual([1, 2, 3, 4, 5].map((i) => `copy ${i} of this one`));
  expect([...told.values()].every((a) => a.kind === 'stored')).toBe(true);
});

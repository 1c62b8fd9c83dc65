import { type HeaderList, JetStreamApi, Publisher, SharedHeaders } from '@plane3/link';
import { expect, test } from 'vitest';
import { broker, createStream, link, relayTo, utf8 } from './support/links.ts';

const shared = SharedHeaders.of([]) as SharedHeaders;
const fenceAt = (seq: number): HeaderList => [
  ['Nats-Expected-Last-Subject-Sequence', String(seq)],
  ['Nats-Expected-Last-Subject-Sequence-Subject', 'fence'],
];
const FENCE = fenceAt(0);
const COMMIT = 'Nats-Batch-Commit';

interface Token {
  readonly id: string;
  /** The sequence, or why there is none. */
  readonly tell: (answer: number | string) => void;
}

async function rig(timeoutMs = 30_000) {
  const relay = await relayTo((await broker()).port);
  const l = await link(relay.url);
  await createStream(l, 'S', {
    subjects: ['s.>', 'fence'],
    allow_atomic: true,
    allow_direct: true,
  });
  const publisher = new Publisher(l, { timeoutMs });
  const unwanted = new Set<string>();
  const groups = publisher.groups<Token>({
    stored: ({ tell }, _, seq, duplicate) => tell(duplicate ? `duplicate of ${seq}` : seq),
    notStored: ({ tell }, o) => tell(o.kind === 'refused' ? o.reason : o.kind),
    isWanted: ({ id }) => !unwanted.has(id),
  });
  groups.batchFrom = 2;
  const one = (id: string, { bytes = 1, expected = FENCE } = {}) =>
    new Promise((tell) => {
      const message = { subject: `s.${id}`, body: new Uint8Array(bytes), shared, expected };
      groups.publish({ ...message, own: [['Nats-Msg-Id', id]], token: { id, tell } });
    });
  const all = (ids: Iterable<string>, o?: Parameters<typeof one>[1]) =>
    Promise.all([...ids].map((id) => one(id, o)));
  /** The ids of each write that was stored. */
  async function writes(): Promise<string[][]> {
    const read = await new JetStreamApi(l).batchOf('S', 's.>', 1, 2_000);
    if (read.kind !== 'done') throw new Error(JSON.stringify(read));
    const found: string[][] = [];
    for (const m of read.value.messages) {
      if ((m.header('Nats-Batch-Sequence') ?? '1') === '1') found.push([]);
      found.at(-1)?.push(m.subject.slice('s.'.length));
    }
    return found;
  }
  const written = async () => (await writes()).map((ids) => ids.join(''));
  return { relay, l, publisher, unwanted, one, all, writes, written };
}

test('what comes during a write makes the next one, in order, and one alone waits for nobody', async () => {
  const { relay, all, written } = await rig();
  const later = new Promise((ok) => relay.onceSeen('toServer', COMMIT, () => ok(all('def'))));
  expect(await all('abc')).toEqual([1, 2, 3]);
  expect(await later).toEqual([4, 5, 6]);
  expect(await all('g')).toEqual([7]);
  expect(await written()).toEqual(['abc', 'def', 'g']);
});

test('a group ends at the count that a broker takes, at its bytes, and at a large message', async () => {
  const { all, writes } = await rig();
  await all(Array.from({ length: 1_002 }, (_, n) => `${n}`));
  await all('abcdefghijklmnopqr', { bytes: 64 << 10 });
  await Promise.all([all('st'), all('uv', { bytes: 65 << 10 }), all('wx')]);
  expect((await writes()).map((ids) => ids.length)).toEqual([1_000, 2, 16, 2, 2, 1, 1, 2]);
});

test('none is stored under another fence than its own, in a batch or alone behind one', async () => {
  const { publisher, all, written } = await rig();
  await publisher.publish('fence', utf8(''), undefined);
  const answers = await Promise.all([all('ab', { expected: fenceAt(1) }), all('cd')]);
  expect(answers.flat()).toEqual([2, 3, 'wrong-sequence', 'wrong-sequence']);
  expect(await written()).toEqual(['ab']);
});

test('behind a refused batch each gets its own answer, and is asked for anew', async () => {
  const { relay, unwanted, all, written } = await rig();
  await all('b');
  const later = new Promise((ok) =>
    relay.onceSeen('toServer', COMMIT, () => {
      unwanted.add('c');
      ok(all('ef'));
    }),
  );
  expect(await all('abcd')).toEqual([2, 'duplicate of 1', 'unknown', 3]);
  expect(await later).toEqual([4, 5]);
  expect(await written()).toEqual(['b', 'a', 'd', 'ef']);
});

test('what is not wanted at its group’s turn is left out, and holds up nothing', async () => {
  const { unwanted, one, all, written } = await rig();
  const answers = Promise.all([one('a', { bytes: 65 << 10 }), all('bcd')]);
  unwanted.add('a').add('c');
  expect((await answers).flat()).toEqual(['unknown', 1, 'unknown', 2]);
  expect(await written()).toEqual(['bd']);
});

test('a batch whose end has waited for its turn is not stored if one of it is not wanted by then', async () => {
  const { publisher, unwanted, all, written } = await rig();
  publisher.inTurns();
  // Sent just before the group, and answered just before the turn of its end.
  setImmediate(() => publisher.publishWith('s.x', utf8(''), FENCE, () => unwanted.add('a')));
  expect(await all('ab')).toEqual(['unknown', 'unknown']);
  expect(await written()).toEqual(['x']);
});

test('nothing overtakes a group that went unanswered', async () => {
  const { relay, all } = await rig(200);
  relay.hold('toClient');
  const first = all('ab');
  const later = new Promise((ok) => setImmediate(() => ok(all('cd'))));
  expect(await first).toEqual(['unknown', 'unknown']);
  expect(await later).toEqual(['unknown', 'unknown']);
  expect(relay.captured('toServer')).not.toContain('s.c ');
  relay.release();
});

test('an id that a cluster has under way holds up no other message', async () => {
  const { l, all } = await rig();
  await new JetStreamApi(l).call('STREAM.DELETE.S');
  const error = { code: 409, err_code: 10158, description: 'under way' };
  let seq = 0;
  await l.subscribe('s.>', (m) => {
    const isHeld = m.subject === 's.a' || m.headers?.has('Nats-Batch-Id');
    m.respond(JSON.stringify(isHeld ? { error } : { stream: 'S', seq: ++seq }));
  });
  const answers = await Promise.all([all('ab'), all('c', { bytes: 65 << 10 })]);
  expect(answers.flat()).toEqual(['unknown', 1, 2]);
});

import {
  type BatchMessage,
  JetStreamApi,
  type Link,
  type PublishAnswer,
  Publisher,
  SharedHeaders,
} from '@plane3/link';
import { eventually } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { broker, createStream, link, relayTo, utf8 } from './support/links.ts';

const shared = SharedHeaders.of([['Cotal-Channel', 'team']]) as SharedHeaders;
const messages = (count: number, o: { bytes?: number; from?: number } = {}): BatchMessage[] =>
  Array.from({ length: count }, (_, i) => ({
    subject: `s.${i % 7}`,
    body: new Uint8Array(o.bytes ?? 10),
    shared,
    own: [['Nats-Msg-Id', `${(o.from ?? 0) + i}`]] as const,
  }));

const answerOf = (
  p: Publisher,
  batch: readonly BatchMessage[],
  expected: readonly (readonly [string, string])[] = [],
): Promise<PublishAnswer> =>
  new Promise((onAnswer) =>
    p.batches().publish(batch, expected, { onAnswer, isWanted: () => true }),
  );

async function stored(l: Link): Promise<number> {
  const o = await new JetStreamApi(l).streamInfo('S');
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value.state.messages;
}

test('all of a batch are stored in order under one answer, or none for what one of them is refused for', async () => {
  const nats = await broker();
  const l = await link(nats.url);
  await createStream(l, 'S', { subjects: ['s.>', 'fence'], allow_atomic: true });
  const p = new Publisher(l);
  const fence = await p.publish('fence', utf8('{}'), undefined);
  expect(fence).toMatchObject({ kind: 'done', value: { seq: 1 } });
  const expects = (seq: number) =>
    [
      ['Nats-Expected-Last-Subject-Sequence', String(seq)],
      ['Nats-Expected-Last-Subject-Sequence-Subject', 'fence'],
    ] as const;
  const whole = await answerOf(p, messages(1_000), expects(1));
  expect(whole).toMatchObject({ kind: 'done', value: { stream: 'S', seq: 1_001 } });
  const third = await new JetStreamApi(l).atSeq('S', 4);
  expect(third.kind === 'done' && third.value?.header('Nats-Msg-Id')).toBe('2');

  const refused = { kind: 'refused' };
  expect(await answerOf(p, messages(20, { from: 2_000 }), expects(7))).toMatchObject({
    ...refused,
    reason: 'wrong-sequence',
  });
  expect(await answerOf(p, messages(20, { from: 990 }), expects(1))).toMatchObject(refused);
  expect(await stored(l)).toBe(1_001);
  // Ids of what was refused are free.
  expect(await answerOf(p, messages(20, { from: 1_000 }), expects(1))).toMatchObject({
    kind: 'done',
    value: { seq: 1_021 },
  });
});

test('a batch that a lost connection cuts in two is not stored, and stored whole when it is repeated', async () => {
  const nats = await broker();
  const relay = await relayTo(nats.port);
  const l = await link(relay.url);
  await createStream(l, 'S', { subjects: ['s.>'], allow_atomic: true });
  const p = new Publisher(l);
  relay.onceSeen('toServer', 'Nats-Batch-Sequence: 100\r\n', () => relay.cut());
  const batch = messages(1_000, { bytes: 1_000 });
  expect(await answerOf(p, batch)).toMatchObject({ kind: 'unknown' });
  const sent = relay.captured('toServer');
  expect(sent).toContain('Nats-Batch-Sequence: 100\r\n');
  expect(sent).not.toContain('Nats-Batch-Commit');
  await eventually(() => l.connected);
  expect(await stored(l)).toBe(0);
  expect(await answerOf(p, batch)).toMatchObject({ kind: 'done', value: { seq: 1_000 } });
  expect(await stored(l)).toBe(1_000);
});

import { encodeEnvelope, REQUEST_BYTES_MAX } from '@plane3/endpoint';
import { type Lifecycle, requestSubject } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Admission } from '../src/admission.ts';
import { ALICE, BOB, INSTANCE, nonce, PREFIX, request, subjectOf } from './requests.ts';

type Unread = Parameters<Admission['decide']>[0];

const plain = request('join', { channel: 'team' });
const of = (caller: Lifecycle, over: Partial<Unread> = {}): Unread => ({
  subject: subjectOf('join', caller),
  headerBytes: 0,
  bearsBrokerHeader: false,
  body: encodeEnvelope(plain),
  nowMs: 0,
  ...over,
});

function flood(admission: Admission, next: (n: number) => Unread) {
  const counts = { read: 0, refuse: 0, drop: 0 };
  for (let n = 0; n < 3_000; n++) counts[admission.decide(next(n))]++;
  return counts;
}

const large = encodeEnvelope({ ...plain, correlation: 'x'.repeat(REQUEST_BYTES_MAX) });
const atInstance = (n: number): string => {
  const to = { endpoint: 'delivery', command: `c${n}`, instanceId: INSTANCE };
  return requestSubject(PREFIX, { ...to, caller: ALICE, nonce: nonce() });
};

test.each<[string, number, (n: number) => Partial<Unread>]>([
  ['plain requests', 2_048, () => ({})],
  ['any commands on both rails', 2_048, (n) => (n % 2 === 0 ? { subject: atInstance(n) } : {})],
  ['large ones', 16, () => ({ body: large })],
  ['long headers', 16, () => ({ headerBytes: 65_536 })],
])('of a flood of %s %i are read, and others and the next second lose nothing', (_, read, over) => {
  const admission = new Admission();
  const counts = flood(admission, (n) => of(ALICE, over(n)));
  expect(counts).toEqual({ read, refuse: 256, drop: 3_000 - 256 - read });
  expect(admission.decide(of(BOB))).toBe('read');
  expect(admission.decide(of(ALICE, { nowMs: 1_000 }))).toBe('read');
});

test.each<[string, Partial<Unread>]>([
  ['an answer of the API', { body: Buffer.from('{"type":"io.nats.x","id":"1"}') }],
  ['a status', { body: new Uint8Array(0) }],
  ['a stored request', { bearsBrokerHeader: true }],
])('%s spends nothing of whom it is aimed at, and more subjects give no more', (_, junk) => {
  const admission = new Admission();
  const anybody = (n: number): Lifecycle => (n % 2 === 0 ? BOB : { ...BOB, actor: `a${n}` });
  expect(flood(admission, (n) => of(anybody(n), junk)).read).toBe(2_048);
  // Whichever field its encoder puts first, and with whatever blanks.
  for (const [first, value] of Object.entries(plain)) {
    const body = Buffer.from(JSON.stringify({ [first]: value, ...plain }, null, 4));
    expect(admission.decide(of(BOB, { body }))).toBe('read');
  }
});

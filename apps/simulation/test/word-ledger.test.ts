import { expect, test } from 'vitest';
import type { Stored } from '../src/broker/shelf.ts';
import { pair } from '../src/world/rights-ledger.ts';
import { WordLedger } from '../src/world/word-ledger.ts';

const [PRINCIPAL, UID, CHANNEL] = ['local.cyd', 'c'.repeat(26), 'ops.deep'];
const MEMBER = `${PRINCIPAL}.${UID}`;
const closed = { principal: PRINCIPAL, uid: UID, channel: CHANNEL, state: 'closed' };
const subject = `$KV.cotal_members_main.${CHANNEL}/${MEMBER}`;
const rowOf = (body: string) => ({ seq: 46, subject, body: Buffer.from(body) }) as Stored;

// A join that waits behind the leave takes its generation from there, before the leave's answer has arrived.
test.each([
  ['closes a membership (seed 101213339)', JSON.stringify(closed)],
  ['finds none, and seals the key (seed 101264332)', ''],
])('a leave is placed at its own write where it %s', (_, body) => {
  const words = new WordLedger();
  words.asked(pair(MEMBER, CHANNEL), 'leave');
  words.stored(rowOf(body), () => false);
  expect(words.leftAt(pair(MEMBER, CHANNEL))).toBe(46);
});

test.each([
  ['a closed row does', JSON.stringify(closed), 'a join stands'],
  ['an empty one does not', '', undefined],
])('what undoes a join that was granted: %s', (_, body, law) => {
  const words = new WordLedger();
  words.granted(pair(MEMBER, CHANNEL), 'join');
  expect(words.stored(rowOf(body), () => false)?.law).toBe(law);
});

import { expect, test } from 'vitest';
import { KeysLetIn } from '../src/keys-let-in.ts';

test('a key that was revoked since the last look waits, and one that has expired does not', () => {
  const letIn = new KeysLetIn();
  letIn.revoked(['old', 'settled']);
  const revoked = ['old', 'settled', 'new'];
  expect(letIn.ripe(['old', 'new', 'expired'], revoked)).toEqual(['old', 'expired']);
  letIn.revoked(revoked);
  expect(letIn.ripe(['new'], revoked)).toEqual(['new']);
});

test('one that its command has settled, and that is noted again, is a new case', () => {
  const letIn = new KeysLetIn();
  const noted = new Map([['a', 0]]);
  const taken = [noted, noted, new Map(), noted].map((brokers) => letIn.take(brokers, false));
  expect(taken).toEqual([['a'], [], [], ['a']]);
});

test('one is not settled where an older token has come back, and is due again behind that', () => {
  const letIn = new KeysLetIn();
  const looks = [0, 1, 0].map((n) => [letIn.take(new Map([['a', n]]), false), letIn.refusedByAll]);
  expect(looks.map((look) => look.join('|'))).toEqual(['a|a', '|', 'a|a']);
});

test('beside a broker that stays away one is due ever more seldom, and whenever that was back', () => {
  const letIn = new KeysLetIn();
  const isDue = (look: number) => letIn.take(new Map([['a', 1]]), look === 30).length > 0;
  expect([...Array(200).keys()].filter(isDue)).toEqual([0, 12, 24, 30, 48, 96, 192]);
});

test('one of which no note could be taken is remembered until it is settled', () => {
  const letIn = new KeysLetIn();
  letIn.missed(['noted', 'unnoted'], ['noted']);
  expect([letIn.ripe([], []), letIn.isAnyUnnoted]).toEqual([['unnoted'], true]);
  letIn.settled(['unnoted']);
  expect([letIn.ripe([], []), letIn.isAnyUnnoted]).toEqual([[], false]);
});

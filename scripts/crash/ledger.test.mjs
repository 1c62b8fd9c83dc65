import { expect, test } from 'vitest';
import { duplicatesPerKill, judge, Ledger } from './ledger.mjs';

const BOB = { member: 'bob', principal: 'local.bob', name: 'bob', mentionsJudged: true };
const ANN = 'local.ann';
let atMs = 0;
const now = () => ++atMs;

/** One member on one durable channel, with posts that the broker has acknowledged. */
function scene() {
  const ledger = new Ledger();
  const chat = [];
  const post = () => {
    const seq = chat.length + 1;
    const marker = `post-${seq}`;
    chat.push({ seq, from: ANN, channel: 'team', marker, mentions: [], id: marker });
    ledger.posts.set(marker, seq);
    return seq;
  };
  const surface = (seq, generation) => {
    const r = { member: 'bob', channel: 'team', mention: false, marker: `post-${seq}` };
    const receipt = ledger.received({ ...r, seq, generation, at: now() });
    receipt.confirmedAt = now();
  };
  return {
    ledger,
    post,
    surface,
    ask: () => ledger.joinAsked('bob', 'team'),
    joined: (generation, joinCursor) =>
      ledger.joined('bob', 'team', { generation, joinCursor }, now()),
    left: (cursor) => ledger.left('bob', 'team', cursor, now()),
    leave: () => ledger.leaveAsked('bob', 'team'),
    verdict: () => {
      const { owed, lost, leaked } = judge(ledger, chat, [BOB], () => false);
      return { owed, lost: lost.length, leaked: leaked.map((l) => l.why) };
    },
  };
}

test('an answered join owes what is posted after it, and nothing from before may surface', () => {
  const s = scene();
  s.post();
  s.ask();
  s.joined(4, 1);
  s.surface(s.post(), 4);
  s.post();
  expect(s.verdict()).toEqual({ owed: 2, lost: 1, leaked: [] });
  s.surface(1, 4);
  expect(s.verdict().leaked).toEqual(['outside every interval']);
});

test('a join that nobody answered may hold: what surfaces by it is right, and nothing is owed', () => {
  const s = scene();
  s.joined(4, 0);
  s.left(0);
  s.post();
  s.ask();
  s.surface(s.post(), 9);
  s.post();
  expect(s.verdict()).toEqual({ owed: 0, lost: 0, leaked: [] });
});

test('it releases nothing from before it was asked, and opens one generation alone', () => {
  const s = scene();
  s.joined(4, 0);
  const before = s.post();
  s.left(1);
  s.ask();
  s.surface(before, 9);
  s.surface(s.post(), 9);
  s.surface(s.post(), 12);
  s.surface(3, 4);
  expect(s.verdict().leaked).toEqual(Array(3).fill('outside every interval'));
});

test('a join that was refused opens nothing', () => {
  const s = scene();
  expect(s.ask()).toBe(true);
  s.ledger.joinRefused('bob', 'team');
  s.surface(s.post(), 9);
  expect(s.verdict().leaked).toEqual(['outside every interval']);
  expect(s.ledger.unanswered).toEqual({ joins: 0, leaves: 0 });
});

test('without a join that was asked for nothing may surface', () => {
  const s = scene();
  s.surface(s.post(), 9);
  expect(s.verdict().leaked).toEqual(['outside every interval']);
});

test('answered later, the interval is that of the answer', () => {
  const s = scene();
  s.ask();
  s.surface(s.post(), 9);
  s.ask();
  s.joined(9, 0);
  s.post();
  expect(s.verdict()).toEqual({ owed: 2, lost: 1, leaked: [] });
  s.joined(9, 0);
  expect(s.ledger.intervals.get('bob team')).toHaveLength(1);
});

test('an answer of another generation does not excuse what surfaced by the first', () => {
  const s = scene();
  s.ask();
  s.surface(s.post(), 9);
  s.joined(11, 1);
  expect(s.verdict().leaked).toEqual(['outside every interval']);
});

test('a leave that nobody answered may hold: what surfaces is right, what does not is not owed', () => {
  const s = scene();
  s.joined(4, 0);
  s.surface(s.post(), 4);
  s.leave();
  s.surface(s.post(), 4);
  s.post();
  expect(s.verdict()).toEqual({ owed: 0, lost: 0, leaked: [] });
  expect(s.ledger.unanswered).toEqual({ joins: 0, leaves: 1 });
  s.left(2);
  s.surface(3, 4);
  expect(s.verdict().leaked).toEqual(['outside every interval']);
});

test('a join of a new generation tells that the unanswered leave was carried out', () => {
  const s = scene();
  s.joined(4, 0);
  s.leave();
  s.surface(s.post(), 4);
  s.post();
  s.ask();
  s.joined(8, 2);
  s.surface(1, 4);
  s.post();
  expect(s.verdict()).toEqual({ owed: 1, lost: 1, leaked: ['after the leave'] });
});

test('a join of the same generation tells that it was not', () => {
  const s = scene();
  s.joined(4, 0);
  s.leave();
  s.post();
  s.joined(4, 0);
  expect(s.verdict()).toEqual({ owed: 1, lost: 1, leaked: [] });
});

test('a fault is charged with what no other one can have made', () => {
  const kills = [{ at: 1_000 }, { at: 3_000 }];
  const some = (count, confirmedAt, at) =>
    Array.from({ length: count }, () => ({ member: 'bob', confirmedAt, at }));
  const most = (duplicates) => duplicatesPerKill(duplicates, kills, 64);
  expect(most([...some(50, 1_500, 4_000), ...some(48, 2_700, 4_000)])).toBe(64);
  expect(most([...some(50, 1_500, 2_000), ...some(48, 2_700, 2_900)])).toBe(98);
  expect(most([...some(70, 1_500, 4_000), ...some(70, 3_100, 4_000)])).toBe(76);
});

test('a post that the broker has lost is missed, though another has its sequence', () => {
  const ledger = new Ledger();
  ledger.posts.set('lost', 1).set('new', 1);
  const chat = [{ seq: 1, from: ANN, channel: 'team', marker: 'new', mentions: [], id: 'new' }];
  expect(judge(ledger, chat, [], () => false).brokerLost).toEqual([['lost', 1]]);
});

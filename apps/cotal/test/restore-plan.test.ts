import type { Cursor } from '@plane3/deliveryd';
import { KEPT_ROLES, RESTORING, type StreamCopy } from '@plane3/space';
import { expect, test } from 'vitest';
import { forkMark, forksOf, sharedSeq } from '../src/backup/forks.ts';
import { lackedPosts, requirePostsKept } from '../src/backup/lacked-posts.ts';
import {
  olderThanPosts,
  placeOf,
  planRestore,
  type Standing,
  warningsOf,
} from '../src/backup/plan.ts';

/** A backup in which every stream ended at 10. */
const COPIES = (['vault', 'space'] as const).flatMap((account) =>
  KEPT_ROLES[account].map(
    (role): StreamCopy => ({
      account,
      role,
      name: role,
      file: '',
      bytes: 1,
      sha256: '',
      incarnation: 'i1',
      head: { config: {}, state: { messages: 5, last_seq: 10 } },
    }),
  ),
);
const standing = (o: Partial<Standing> = {}): Standing => ({
  incarnation: 'i1',
  lastSeq: 20,
  messages: 5,
  ...o,
});

/** The mesh went on to 20, but for what `changed` says of it. */
function plan(changed: Record<string, Standing | undefined>, o: { older?: boolean } = {}) {
  const streams = new Map<string, Standing>();
  for (const c of COPIES) {
    const now = c.role in changed ? changed[c.role] : standing();
    if (now !== undefined) streams.set(placeOf(c), now);
  }
  const cursor: Cursor = { incarnation: 'i1', seq: 18, revisions: { members: 15, acl: 9 } };
  const cursors = streams.has('vault inbox') ? [cursor] : [];
  const planned = planRestore(COPIES, { streams, cursors }, o.older === true);
  return typeof planned === 'string' ? planned : planned.replace.map((c) => c.role);
}

test('what a mesh still has is kept: a restore brings back what was lost, and no post is given for it', () => {
  expect(plan({})).toEqual([]);
  expect(plan({ inbox: undefined })).toEqual(['inbox']);
  expect(plan({ dead: undefined, dm: undefined })).toEqual(['dead', 'dm']);
  // Behind one power cut or several.
  for (const earlier of [['i1'], ['i2', 'i1']])
    expect(plan({ chat: standing({ incarnation: 'i3', earlier }), inbox: undefined })).toEqual([
      'inbox',
    ]);
  // Made anew by a start in between, and empty.
  expect(plan({ state: standing({ incarnation: 'i2', lastSeq: 1 }) })).toEqual(['state']);
});

test('what would lose posts, or pass them unseen, is refused', () => {
  expect(plan({ chat: undefined })).toMatch(/lost.*members, inbox, state.*unseen/);
  expect(plan({ chat: standing({ incarnation: 'i2' }) })).toMatch(/made anew.*5 messages/);
  expect(plan({ members: undefined })).toMatch(/members ends at 10.*15 was seen/);
  expect(plan({ acl: undefined })).toEqual(['acl']);
  // A member that joined since would miss the next posts: their numbers are below its join.
  expect(plan({ chat: undefined, inbox: undefined, state: undefined })).toMatch(/members/);
  const none = Object.fromEntries(COPIES.map((c) => [c.role, undefined]));
  expect(plan(none)).toEqual(COPIES.map((c) => c.role));
});

test.each(['acl', 'members', 'dm', 'task', 'chat'])(
  '%s that was made anew is replaced only while it has taken nothing',
  (role) => {
    const anew = (messages: number, incarnation = 'i2') => ({
      inbox: undefined,
      state: undefined,
      members: undefined,
      [role]: standing({ incarnation, lastSeq: messages, messages }),
    });
    for (const messages of [1, 30]) expect(plan(anew(messages))).toMatch(`${role} was made anew`);
    expect(plan(anew(0))).toEqual(expect.arrayContaining([role]));
    expect(plan(anew(5, RESTORING))).toEqual(expect.arrayContaining([role]));
    expect(plan(anew(5), { older: true })).toEqual(expect.arrayContaining([role]));
  },
);

test('a fork is not forgotten, however many follow', () => {
  let config = { metadata: forkMark({}, 5) };
  for (let n = 0; n < 200; n++) {
    config = { metadata: forkMark(config, 20) };
    expect(sharedSeq(forksOf(config), {})).toBe(5);
    expect(sharedSeq(forksOf(config), forksOf({ metadata: forkMark(config, 30) }))).toBe(30);
  }
  const other = forksOf({ metadata: { 'plane3.forks': 'forgotten:9 f1:20' } });
  expect(sharedSeq(forksOf(config), other)).toBe(5);
});

test('the older state is had whole when it is wanted, but for rights and the lease', () => {
  const all = COPIES.map((c) => c.role);
  expect(plan({}, { older: true })).toEqual(all.filter((r) => r !== 'acl' && r !== 'lease'));
  expect(plan({ chat: undefined, acl: undefined }, { older: true })).toContain('acl');
});

test('a restore that was cut off goes on, though a stream came back with more than its head said', () => {
  const copies = COPIES.map((c) => ({ ...c, lastSeqMax: 12 }));
  const withEntriesUpTo = (lastSeq: number) =>
    planRestore(
      copies,
      { streams: new Map([['vault inbox', standing({ lastSeq })]]), cursors: [] },
      false,
    );
  expect(withEntriesUpTo(12)).toMatchObject({ keep: [{ role: 'inbox' }] });
  expect(withEntriesUpTo(13)).toMatch(/unseen/);
});

test('two histories of one stream are not mixed, whichever is the longer', () => {
  const wentBackTo = (seq: number, lastSeq: number) => standing({ forks: { f1: seq }, lastSeq });
  for (const role of ['members', 'chat', 'acl'])
    for (const lastSeq of [6, 10, 20])
      expect(plan({ [role]: wentBackTo(5, lastSeq) })).toMatch(
        `different ways since a restore or a copy of its folder: in ${role} each`,
      );
  // Nothing came after that restore, or this is the backup that it was of.
  expect(plan({ dm: wentBackTo(5, 5) })).toEqual(['dm']);
  expect(plan({ dm: wentBackTo(10, 20) })).toEqual([]);
  expect(plan({ lease: wentBackTo(5, 20) })).toEqual([]);
  expect(plan({ dm: wentBackTo(5, 20) }, { older: true })).toContain('dm');
});

test('a backup knows the restores that came before it, the last of many too', () => {
  let config = {};
  for (let seq = 1; seq <= 100; seq++) config = { metadata: forkMark(config, seq) };
  const forks = forksOf(config);
  expect(Math.max(...Object.values(forks))).toBe(100);
  expect(Object.keys(forks).length).toBeLessThan(100);
  expect(sharedSeq(forks, forks)).toBe(Infinity);
  expect(sharedSeq({ ...forks, later: 120 }, forks)).toBe(120);
  expect(sharedSeq(forks, { ...forks, later: 120 })).toBe(120);
  // The mesh has forgotten the oldest for it.
  expect(sharedSeq(forks, forksOf({ metadata: forkMark(config, 120) }))).toBe(120);
});

test.each([
  ['have changed since', standing(), true],
  ['were made anew', standing({ incarnation: 'i2', lastSeq: 5 }), true],
  ['have lost their end', standing({ lastSeq: 8 }), true],
  ['are as in the backup', standing({ lastSeq: 10 }), false],
])('going back warns, or not, where memberships %s', (_, now, warns) => {
  const members = COPIES.filter((c) => c.role === 'members');
  const found = { streams: new Map([['vault members', now]]), cursors: [] };
  expect(warningsOf({ keep: [], replace: members }, found)).toEqual(
    warns ? [expect.stringContaining('who has left since')] : [],
  );
  expect(warningsOf({ keep: members, replace: [] }, found)).toEqual([]);
});

/** All went on to 20 but what `changed` names, and `lost` comes back. */
function without(lost: readonly string[], changed: Record<string, Standing> = {}) {
  const keep = COPIES.filter((c) => !lost.includes(c.role));
  const streams = new Map(keep.map((c) => [placeOf(c), changed[c.role] ?? standing()]));
  const replace = COPIES.filter((c) => lost.includes(c.role));
  return [
    { keep, replace },
    { streams, cursors: [] },
  ] as const;
}

// Whatever is left: a cursor or a note can be older than the change, or itself of the backup.
test.each([
  [['members'], ['members']],
  [['acl'], ['acl']],
  [['inbox', 'state', 'dead'], []],
  [KEPT_ROLES.vault, ['acl', 'members']],
  [[...KEPT_ROLES.vault, 'chat'], []],
])('where %j are lost, newer posts would meet older %j', (lost, doubted) => {
  const roles = (changed = {}) => olderThanPosts(...without(lost, changed)).map((c) => c.role);
  expect(roles().sort()).toEqual(doubted);
  expect(roles({ chat: standing({ lastSeq: 10 }) })).toEqual([]);
  const repaired = standing({ lastSeq: 10, incarnation: 'i2', earlier: ['i1'] });
  expect(roles({ chat: repaired }).sort()).toEqual(doubted);
});

const UNCHANGED = standing({ lastSeq: 10 });
const AS_COPIED = { members: UNCHANGED, acl: UNCHANGED, dead: UNCHANGED };
test.each([
  [['members', 'inbox'], AS_COPIED, ['who has left since']],
  [['channels'], {}, ['is live again']],
  [['channels', 'members', 'chat'], {}, ['who has left since']],
  [['inbox'], { ...AS_COPIED, members: standing() }, ['has caught up']],
  [['inbox'], { ...AS_COPIED, acl: standing() }, ['withheld']],
  [['members', 'chat'], {}, ['who has left since']],
  [['state'], {}, ['a gap that was noted since']],
  [['dead'], {}, ['has become one since']],
  [['state', 'dead'], { inbox: UNCHANGED }, []],
  [['inbox'], { ...AS_COPIED, dead: standing({ lastSeq: 10, messages: 4 }) }, ['was retried']],
  [['inbox'], { ...AS_COPIED, dead: standing({ lastSeq: 12, messages: 7 }) }, []],
])('what goes with %j, of what is kept, is warned of: %#', (lost, changed, said) => {
  expect(warningsOf(...without(lost, changed))).toEqual(
    said.map((s) => expect.stringContaining(s)),
  );
});

test('posts that came while the memberships were given up are warned of', () => {
  const [plan, found] = without(['members']);
  const isWarned = () => warningsOf(plan, found).some((w) => w.includes('were copied to nobody'));
  expect(isWarned()).toBe(false);
  found.streams.set('vault members', standing({ incarnation: 'i2', lastSeq: 0, messages: 0 }));
  expect(isWarned()).toBe(true);
});

test("the daemon's fence among the dead letters is not taken for one that has gone", () => {
  const [{ keep, replace }, found] = without(['inbox'], {
    ...AS_COPIED,
    dead: standing({ messages: 1 }),
  });
  const head = { config: {}, state: { messages: 1, last_seq: 10 } };
  expect(warningsOf({ keep: keep.map((c) => ({ ...c, head })), replace }, found)).toEqual([]);
});

test.each([
  {
    cursor: { incarnation: 'i1', seq: 11 },
    now: standing({ lastSeq: 10 }),
    lacks: true,
    refuses: true,
  },
  { cursor: { incarnation: 'i1', seq: 10 }, now: standing(), lacks: false, refuses: false },
  { cursor: { incarnation: 'i0', seq: 11 }, now: standing(), lacks: false, refuses: false },
  { cursor: null, now: standing(), lacks: false, refuses: false },
  ...[undefined, standing({ lastSeq: 9 }), standing({ incarnation: RESTORING })].map((now) => ({
    cursor: { incarnation: 'i1', seq: 11 },
    now,
    lacks: true,
    refuses: false,
  })),
])('a backup that lacks posts replaces no stream that has them: %j', (c) => {
  const base64 = Buffer.from(JSON.stringify(c.cursor)).toString('base64');
  const cursors = [{ subject: 's', headers: [], base64 }];
  const replace = COPIES.map((s) => (s.role === 'inbox' ? { ...s, cursors } : s));
  const found = { streams: new Map(c.now && [['space chat', c.now]]), cursors: [] };
  expect(lackedPosts(replace) !== undefined).toBe(c.lacks);
  const require = expect(() => requirePostsKept({ keep: [], replace }, found));
  if (c.refuses) require.toThrow(expect.objectContaining({ code: 'failed-precondition' }));
  else require.not.toThrow();
});

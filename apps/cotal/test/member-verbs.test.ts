import { type Item, Member } from '@plane3/member';
import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MeshContext } from '../src/context.ts';
import { drain } from '../src/inbox-verbs.ts';
import { leave, notJoined, untilTold } from '../src/member-verbs.ts';

const itemOf = (parts: object[]) =>
  ({
    kind: 'durable',
    text: 'x',
    message: { parts },
    confirm: async () => done(undefined),
  }) as Item;

test('I57 every part of a post is printed before it is confirmed', async () => {
  const parts = [
    { kind: 'data', data: { n: 41 } },
    { kind: 'artifact', name: 'plan.pdf' },
    { kind: 'my.own', mood: 'calm' },
  ];
  const line = vi.fn(async (_value: object, _human: () => string) => true);
  const receive = async () => ({ items: [itemOf(parts)], notices: [], mail: 'some', more: 0 });
  const mesh = { out: { line } } as unknown as MeshContext;
  await drain(mesh, { receive } as unknown as Member, { max: 1 }, new AbortController().signal);
  const [value, human] = line.mock.calls[0] ?? [];
  expect(value).toMatchObject({ parts });
  expect(human?.()).toMatch(/: x .*41.*plan\.pdf.*calm/);
});

test('who follows stays, however much has come', async () => {
  const stop = new AbortController();
  const line = vi.fn(async () => true);
  const out = { line, note: () => {}, warn: () => {} };
  const item = itemOf([{ kind: 'text', text: 'x' }]);
  const receive = vi.fn(async ({ maxEntries }: { maxEntries: number }) => {
    if (line.mock.calls.length >= 5_000) stop.abort();
    return { items: Array(maxEntries).fill(item), notices: [], mail: 'some', more: 0 };
  });
  const read = (follow: boolean) =>
    drain(
      { out } as unknown as MeshContext,
      { receive } as unknown as Member,
      { follow },
      stop.signal,
    );
  await read(false);
  expect(line).toHaveBeenCalledTimes(1_000);
  await read(true);
  expect(line.mock.calls.length).toBeGreaterThan(5_000);
});

test('where nobody can tell whether there is more, what is known to wait is told all the same', async () => {
  const told: string[] = [];
  const tell = (text: string): void => void told.push(text);
  const receive = async () => ({ items: [], notices: [], mail: 'unknown', more: 5 });
  const end = await drain(
    { out: { note: tell, warn: tell } } as unknown as MeshContext,
    { receive } as unknown as Member,
    {},
    new AbortController().signal,
  );
  expect([end, told]).toEqual([3, ['5 more wait', expect.stringContaining('unknown')]]);
});

test.each([
  { isNewKey: false, end: 0 },
  { isNewKey: true, end: 3 },
])('a wait outlasts a credential that may be renewed: %o', async ({ isNewKey, end }) => {
  const notices = [{ reason: 'credential', isNewKey }];
  const receive = vi
    .fn(async (_o: object) => ({ items: [], notices: [] as object[], mail: 'answered', more: 0 }))
    .mockResolvedValueOnce({ items: [], notices, mail: 'unknown', more: 0 });
  const out = { line: async () => true, note: () => {}, warn: () => {} };
  const mesh = { out } as unknown as MeshContext;
  const { signal } = new AbortController();
  expect(await drain(mesh, { receive } as unknown as Member, { waitMs: 60_000 }, signal)).toBe(end);
});

test('who stops following is not told of a doubt that comes of just that', async () => {
  const stop = new AbortController();
  const note = vi.fn();
  const receive = async () => {
    stop.abort();
    return { items: [], notices: [], mail: 'unknown', more: 0 };
  };
  const mesh = { out: { note } } as unknown as MeshContext;
  expect(await drain(mesh, { receive } as unknown as Member, { follow: true }, stop.signal)).toBe(
    0,
  );
  expect(note).not.toHaveBeenCalled();
});

test('an unanswered post is sent again under the same id', async () => {
  const answers: Outcome<number>[] = [unknown('timeout'), unknown('disconnected'), done(7)];
  const ids: string[] = [];
  const told = await untilTold(async (id) => {
    ids.push(id);
    return answers[ids.length - 1] as Outcome<number>;
  });
  expect(told).toEqual(done(7));
  expect(ids).toHaveLength(3);
  expect(new Set(ids).size).toBe(1);
});

test('a subscription that was not answered is no missing right', () => {
  const codeOf = (retrying: boolean) =>
    notJoined({ channel: 'team', retrying, reason: 'unavailable: timeout' }, 'bob').code;
  expect([true, false].map(codeOf)).toEqual(['broker-unreachable', 'permission-denied']);
});

test.each([
  ['no answer', 'deadline-exceeded', 'cotal leave team --as bob'],
  ['fan-out has not passed all of them yet', 'unavailable', 'cotal status'],
])('a leave without a known end does not ask to start a daemon: %s', async (cause, code, hint) => {
  const member = { leave: async () => ({ ...unknown(cause), code }), close: async () => {} };
  vi.spyOn(Member, 'open').mockResolvedValue(member as unknown as Member);
  await expect(leave({ record: {} } as MeshContext, 'team', 'bob')).rejects.toMatchObject({
    code,
    help: expect.stringContaining(hint),
  });
});

test.each([
  ['resource-exhausted', 'cotal doctor'],
  ['contract-mismatch', 'another version'],
])('a leave that the daemon refuses as %s has the advice of that code', async (code, hint) => {
  const member = {
    leave: async () => ({ ...refused('rejected', ''), code }),
    close: async () => {},
  };
  vi.spyOn(Member, 'open').mockResolvedValue(member as unknown as Member);
  await expect(leave({ record: {} } as MeshContext, 'team', 'bob')).rejects.toMatchObject({
    code,
    help: expect.stringContaining(hint),
  });
});

const NO_STREAM = refused('no-stream', '');
test.each([
  ['a single broker lacks the stream', false, [NO_STREAM], 'refused'],
  ['a cluster elects', true, [NO_STREAM, NO_STREAM, done(1)], 'done'],
  ['a cluster never has a leader', true, [NO_STREAM], 'refused'],
  [
    'the stream goes behind a try that may be stored',
    false,
    [unknown('timeout'), NO_STREAM],
    'unknown',
  ],
  [
    'the right goes behind such a try',
    false,
    [unknown('timeout'), refused('permission-denied', '')],
    'unknown',
  ],
])('what becomes of a post where %s', async (_, isClustered, answers, kind) => {
  let tries = 0;
  using _now = vi.spyOn(performance, 'now').mockImplementation(() => tries * 11_000);
  const send = async () => answers[Math.min(tries++, answers.length - 1)] as Outcome<number>;
  expect(await untilTold(send, { isClustered })).toMatchObject({ kind });
});

test.each([
  { pages: 2, reads: 3, told: 'no mail' },
  { pages: 1_000, reads: 32, told: 'more notices of lost posts may wait' },
])('behind gaps it reads on, without a wait and not for ever: %o', async (o) => {
  const { pages, reads, told } = o;
  const note = vi.fn();
  const waits: number[] = [];
  const lost = { reason: 'lost', confirm: async () => done(undefined) };
  const receive = async ({ waitMs }: { waitMs: number }) => {
    const notices = waits.push(waitMs) <= pages ? [lost] : [];
    return { items: [], notices, mail: 'answered', more: 0 };
  };
  const mesh = { out: { line: async () => true, note } } as unknown as MeshContext;
  await drain(
    mesh,
    { receive } as unknown as Member,
    { waitMs: 9_000 },
    new AbortController().signal,
  );
  expect(waits.slice(1)).toEqual(Array(reads - 1).fill(0));
  expect(note.mock.calls).toEqual([[told]]);
});

test('a wait may be longer than one read takes', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const receive = async ({ waitMs }: { waitMs: number }) => {
    vi.advanceTimersByTime(Math.min(waitMs, 600_000));
    return { items: [], notices: [], mail: 'answered', more: 0 };
  };
  const mesh = { out: { note: () => {} } } as unknown as MeshContext;
  const { signal } = new AbortController();
  await drain(mesh, { receive } as unknown as Member, { waitMs: 3_600_000 }, signal);
  expect(performance.now()).toBe(3_600_000);
});

import { expect, onTestFinished, test, vi } from 'vitest';
import type { LiveCopy } from '../src/copies.ts';
import { Mailbox } from '../src/mailbox.ts';
import { Overtaking } from '../src/overtaking.ts';

const copy = (id: string) =>
  ({ kind: 'post', channel: 'team', message: { id, parts: [] }, bytes: 9 }) as unknown as LiveCopy;

/** A member that has an early copy. Where a daemon has attached it, that says that posts wait. */
function withEarlyCopy(isAttached = false) {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const mailbox = new Mailbox({ isLive: (c) => c === 'talk', comesAgain: () => false });
  const overtaking = new Overtaking({
    mailbox,
    isAttached: () => isAttached,
    isAtEnd: () => !isAttached,
    mayBeFull: () => false,
  });
  overtaking.listens();
  mailbox.putLive(copy('new'));
  return { mailbox, overtaking, now };
}

test('a daemon that hands over before it answers is waited for', async () => {
  const { mailbox, overtaking } = withEarlyCopy();
  overtaking.came();
  let asked = 0;
  const ask = async (): Promise<boolean> => {
    if (++asked === 2) mailbox.putDurable({ ...copy('old'), seq: 1, redelivered: false }, 'token');
    return false;
  };
  await overtaking.prevent(ask, () => false);
  expect(overtaking.holdsEarly(false)).toBe(true);
});

test('one that has handed nothing over for a second is not', async () => {
  const { overtaking, now } = withEarlyCopy();
  overtaking.came();
  now.mockReturnValue(1_000);
  const ask = vi.fn(async () => false);
  await overtaking.prevent(ask, () => false);
  expect(ask).not.toHaveBeenCalled();
  expect(overtaking.holdsEarly(false)).toBe(false);
});

test('a post of a live channel is given without a question, and the early one stays', async () => {
  const { mailbox, overtaking } = withEarlyCopy();
  overtaking.came();
  mailbox.putLive({ ...copy('now'), channel: 'talk' });
  const ask = vi.fn(async () => false);
  await overtaking.prevent(ask, () => false);
  expect(ask).not.toHaveBeenCalled();
  expect(overtaking.holdsEarly(false)).toBe(true);
});

test('nor does it wait for a slow daemon; the early one does, until the backlog stands', async () => {
  const { mailbox, overtaking, now } = withEarlyCopy(true);
  mailbox.putLive({ ...copy('now'), channel: 'talk' });
  const ask = vi.fn(async () => false);
  const holds = [];
  for (const atMs of [0, 1_900, 2_000]) {
    now.mockReturnValue(atMs);
    await overtaking.prevent(ask, () => false);
    holds.push(overtaking.holdsEarly(false));
  }
  expect(holds).toEqual([true, true, false]);
  expect(ask).not.toHaveBeenCalled();
});

test('a backlog of which nothing is new is waited for as long as it moves', async () => {
  const { overtaking, now } = withEarlyCopy(true);
  let asked = 0;
  const ask = async (): Promise<boolean> => {
    now.mockReturnValue(++asked * 1_000);
    if (asked <= 8) overtaking.came();
    return true;
  };
  await overtaking.prevent(ask, () => false);
  expect(asked).toBe(10);
});

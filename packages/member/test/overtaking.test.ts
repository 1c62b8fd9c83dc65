import { expect, onTestFinished, test, vi } from 'vitest';
import type { LiveCopy } from '../src/copies.ts';
import { Mailbox } from '../src/mailbox.ts';
import { Overtaking } from '../src/overtaking.ts';

const copy = (id: string) =>
  ({ kind: 'post', channel: 'team', message: { id, parts: [] }, bytes: 9 }) as unknown as LiveCopy;

/** A member that has an early copy, and that no daemon has attached. */
function unattached() {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const mailbox = new Mailbox({ isLive: (c) => c === 'talk', comesAgain: () => false });
  const ports = { mailbox, isAttached: () => false, behind: () => 0, mayBeFull: () => false };
  const overtaking = new Overtaking(ports);
  overtaking.listens();
  mailbox.putLive(copy('new'));
  return { mailbox, overtaking, now };
}

test('a daemon that hands over before it answers is waited for', async () => {
  const { mailbox, overtaking } = unattached();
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
  const { overtaking, now } = unattached();
  overtaking.came();
  now.mockReturnValue(1_000);
  const ask = vi.fn(async () => false);
  await overtaking.prevent(ask, () => false);
  expect(ask).not.toHaveBeenCalled();
  expect(overtaking.holdsEarly(false)).toBe(false);
});

test('a post of a live channel is given without a question, and the early one stays', async () => {
  const { mailbox, overtaking } = unattached();
  overtaking.came();
  mailbox.putLive({ ...copy('now'), channel: 'talk' });
  const ask = vi.fn(async () => false);
  await overtaking.prevent(ask, () => false);
  expect(ask).not.toHaveBeenCalled();
  expect(overtaking.holdsEarly(false)).toBe(true);
});

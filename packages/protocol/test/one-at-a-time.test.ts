import { OneAtATime } from '@plane3/protocol';
import { expect, test } from 'vitest';

test('work waits for that of its own key alone, and goes on behind one that throws', async () => {
  const turns = new OneAtATime<string>();
  const ran: string[] = [];
  let fail: (e: Error) => void = () => {};
  const failing = new Promise((_, no) => {
    fail = no;
  });
  const first = turns.run('a', () => failing);
  void turns.run('a', async () => ran.push('a'));
  await turns.run('b', async () => ran.push('b'));
  fail(new Error('first'));
  await expect(first).rejects.toThrow('first');
  await turns.idle('a');
  expect(ran).toEqual(['b', 'a']);
});

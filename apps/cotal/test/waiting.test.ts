import { expect, test } from 'vitest';
import { waitingOf } from '../src/waiting.ts';

test('an agent gets no more rows in status than our client asks for', () => {
  const rows = waitingOf('local.eve', {
    card: { id: 'local.eve', name: 'eve', kind: 'agent' },
    status: 'idle',
    lifecycleUid: 'u'.repeat(26),
    ts: 1,
    backstop: { waiting: Array(38_000).fill({ channel: 'a', since: 1 }) },
  });
  expect(rows.length).toBe(64);
});

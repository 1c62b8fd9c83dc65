import assert from 'node:assert/strict';
import { copyId, type WorldView } from './world-parts.ts';

/** The gate bounds the catch-ups that run, also those that nobody waits for any more. */
export function checkPlaces({ tasks, gates }: WorldView['state']): void {
  for (const { key, copying } of tasks.values())
    assert.ok(copying === undefined || gates['catch-up'].inside.has(key), `${key} has no place`);
}

/** Nothing is under way any more: the stores must say the same as the streams. */
export function checkSettled(w: WorldView): void {
  assert.equal(w.state.tasks.size, 0, 'something is left half done');
  assert.equal(w.open.size, 0, 'a request is unanswered');
  assert.equal(w.state.retirements.size, 0);
  for (const [name, g] of Object.entries(w.state.gates))
    assert.equal(g.inside.size + g.waiting.size, 0, `gate ${name}`);
  const owed = new Set<string>();
  for (const [key, { row, revision }] of w.rows) {
    assert.deepEqual(w.state.rows.get(key), { row, revision }, 'memory follows the store');
    assert.ok(row.state === 'active' || row.state === 'closed', `${key} is ${row.state}`);
    if (row.state !== 'active') continue;
    const { member, channel, generation, joinCursor } = row;
    for (const c of w.owed(member, channel, generation, joinCursor, w.posts.length))
      owed.add(copyId(c));
  }
  assert.equal(w.state.rows.size, w.rows.size);
  assert.equal(w.state.compaction.running.size, 0);
  const counted = { joining: 0, active: 0, leaving: 0, closed: 0 };
  for (const { row } of w.rows.values()) counted[row.state]++;
  assert.deepEqual(w.state.rows.counts(), counted);
  for (const id of owed)
    assert.ok(w.inbox.has(id) !== w.surfaced.has(id), `${id} is owed and not there`);
  for (const id of w.inbox.keys()) assert.ok(owed.has(id), `${id} is there and not owed`);
}

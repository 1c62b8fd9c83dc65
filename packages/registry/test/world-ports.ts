import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import type { Decision, WriteRefusal } from '@plane3/registry';
import type { Effect, Mode, WorldView } from './world-parts.ts';

/** What was asked comes to its end in this way. */
export function resolve(w: WorldView, e: Exclude<Effect, { kind: 'bound' }>, mode: Mode): void {
  if (e.kind === 'read-for-sweep') {
    const seen = mode === 'late' ? e.frontier : w.frontier;
    const frontier = mode === 'lost' ? unknown('lost') : done(seen);
    w.send({ kind: 'sweep-read', frontier, nowMs: w.nowMs });
    return;
  }
  const at = { key: e.key, token: e.token };
  switch (e.kind) {
    case 'wait':
      w.send({ ...at, kind: 'wait-over' });
      return;
    case 'ask-right':
      w.send({
        ...at,
        kind: 'right-answered',
        answer: mode === 'refused' ? 'refuse' : mode === 'lost' ? 'cannot-tell' : 'allow',
      });
      return;
    case 'read-positions': {
      const seen = mode === 'lost' ? unknown('lost') : done(w.frontier);
      const storeSeq = mode === 'late' ? unknown('lost') : done(w.storeSeq);
      w.send({ ...at, kind: 'positions-read', frontier: seen, storeSeq });
      return;
    }
    case 'read-age': {
      const storedAtMs = w.postedAtMs[e.behind];
      const age = storedAtMs === undefined ? undefined : w.nowMs - storedAtMs;
      w.send({
        ...at,
        kind: 'age-read',
        ageMs: mode === 'lost' ? unknown('lost') : done(age),
      });
      return;
    }
    case 'read-place':
      throw new Error('this stream names no times, so no row has a place');
    case 'read-row': {
      const outcome = mode === 'lost' ? unknown('lost') : done(w.rows.get(e.key));
      w.send({ ...at, kind: 'row-read', outcome });
      return;
    }
    case 'write-row':
    case 'remove-row':
      w.send({ ...at, kind: 'write-answered', outcome: writeBy(w, e, mode) });
      return;
    default:
      resolveWork(w, e, mode);
      return;
  }
}

function writeBy(
  w: WorldView,
  e: Extract<Decision, { kind: 'write-row' | 'remove-row' }>,
  mode: Mode,
): Outcome<number, WriteRefusal> {
  if (mode === 'ok') return w.commit(e);
  if (mode === 'refused') return refused('store-full');
  w.see(`write ${mode}`);
  if (mode === 'landed-unknown') w.commit(e);
  if (mode === 'late') w.late.push(e);
  return unknown('no answer');
}

function resolveWork(
  w: WorldView,
  e: Extract<Decision, { kind: 'catch-up' | 'close-boundary' }>,
  mode: Mode,
): void {
  const at = { key: e.key, token: e.token };
  if (e.kind === 'catch-up') {
    const kind = 'catch-up-answered';
    if (w.settled.has(e)) {
      w.send({ ...at, kind, outcome: refused('settled') });
      return;
    }
    w.copyRange(e, mode === 'ok' ? Number.POSITIVE_INFINITY : 1);
    const outcome = mode === 'ok' ? done({}) : unknown('lost');
    w.send({ ...at, kind, outcome });
    return;
  }
  // Settling ends every catch-up of the member that is under way.
  for (const other of w.effects)
    if (other.kind === 'catch-up' && other.row.member === e.member) w.settled.add(other);
  let disposed = 0;
  for (const [id, c] of w.inbox) {
    if (c.member !== e.member || c.channel !== e.channel || c.generation !== e.generation) continue;
    if (mode === 'refused' && disposed > 0) break;
    w.inbox.delete(id);
    disposed++;
    w.see('disposed');
  }
  const outcome = mode === 'ok' ? done({ disposed }) : unknown('lost');
  w.send({ ...at, kind: 'boundary-closed', outcome });
}

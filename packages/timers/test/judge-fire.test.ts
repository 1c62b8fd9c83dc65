import { type FireFacts, judgeFire, type Owner, timerOf } from '@plane3/timers';
import { describe, expect, it } from 'vitest';

const IID = 'a'.repeat(26);
const owner: Owner = { prefix: 'cotal.main', endpoint: 'flow', instanceId: IID };
const base = `cotal.main.ept.flow.${IID}.1.t1`;
const DUE = 1_800_000_000_000;
const timer = { timerId: 't1', generation: 2, deadlineMs: DUE };

const facts = (
  o: { subject?: string; headers?: Record<string, string>; body?: unknown } = {},
): FireFacts => {
  const headers: Record<string, string> = { 'Nats-Scheduler': `${base}.armed`, ...o.headers };
  const body = o.body ?? { v: 1, timerId: 't1', generation: 2, deadline: DUE };
  return {
    subject: o.subject ?? `${base}.fire`,
    header: (name) => headers[name],
    body: new TextEncoder().encode(JSON.stringify(body)),
    seq: 7,
    nowMs: DUE + 5,
  };
};
const status = (o: object = {}) => ({
  state: 'waiting' as const,
  deadlineGeneration: 2,
  deadline: DUE,
  ...o,
});
const verdict = (s: Parameters<typeof judgeFire>[2], nowMs = DUE + 5) =>
  judgeFire({ seq: 7, nowMs }, timer, s);

describe('a fire names a timer', () => {
  it('if the scheduler made it from the armed sibling of its own subject', () => {
    expect(timerOf(owner, facts())).toEqual(timer);
  });

  it.each([
    ['without the scheduler’s header', { headers: { 'Nats-Scheduler': '' } }],
    ['of another timer’s schedule', { headers: { 'Nats-Scheduler': `${base}2.armed` } }],
    ['that is an answer of the broker', { headers: { 'Nats-Subject': `${base}.fire` } }],
    ['of another instance', { subject: `cotal.main.ept.flow.${'b'.repeat(26)}.1.t1.fire` }],
    ['of another endpoint', { subject: `cotal.main.ept.flaw.${IID}.1.t1.fire` }],
    ['on no fire subject', { subject: `${base}.armed` }],
    ['with the body of another', { body: { v: 1, timerId: 't2', generation: 2, deadline: DUE } }],
    ['with no readable body', { body: [] }],
  ])('and not one %s', (_, o) => {
    expect(timerOf(owner, facts(o))).toBeUndefined();
  });
});

describe('the checkpoint decides what a fire means', () => {
  it('a run that waits for this generation and deadline expires', () => {
    expect(verdict(status())).toEqual({ kind: 'expire', timer });
  });

  it.each([
    ['stale', status({ deadlineGeneration: 3 })],
    ['stale', status({ deadline: DUE + 1 })],
    ['settled', status({ state: 'resumed' })],
    ['duplicate', status({ state: 'expired', expiredBy: 6 })],
    ['duplicate', status({ state: 'expired' })],
    ['no-checkpoint', undefined],
  ] as const)('%s: %j settles nothing', (why, s) => {
    expect(verdict(s)).toEqual({ kind: 'ignore', why });
  });

  it('one that this very fire has settled is handed over again', () => {
    expect(verdict(status({ state: 'expired', expiredBy: 7 }))).toEqual({ kind: 'again', timer });
  });

  it('so it is where its handler has asked anew and then failed, unless that was cancelled', () => {
    const next = { deadlineGeneration: 3, deadline: DUE + 9, expiredBy: 7 };
    expect(verdict(status(next))).toEqual({ kind: 'again', timer });
    for (const other of [{ expiredBy: 6 }, { state: 'resumed' }])
      expect(verdict(status({ ...next, ...other }))).toEqual({ kind: 'ignore', why: 'stale' });
  });

  it('a moved deadline is stale also at the sequence of an earlier expiry, which the broker has given again', () => {
    const moved = { deadlineGeneration: 3, deadline: DUE + 9, expiredBy: 7 };
    expect(verdict(status({ ...moved, expiredIn: 1 }))).toEqual({ kind: 'ignore', why: 'stale' });
    expect(verdict(status({ ...moved, expiredIn: 2 }))).toEqual({ kind: 'again', timer });
  });

  it('one that is not due by this clock waits for it', () => {
    expect(verdict(status(), DUE - 20)).toEqual({ kind: 'early', waitMs: 20 });
    expect(verdict(status(), DUE - 3_600_000)).toEqual({ kind: 'early', waitMs: 30_000 });
  });
});

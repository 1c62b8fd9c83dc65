import { ERRORS, isPlane3Error } from '@plane3/protocol';
import pc from 'picocolors';
import { type MeshContext, requireAuth } from '../context.ts';
import { printable } from '../output.ts';
import { type CheckFormat, type Measures, renderCheck } from './check.ts';
import type { Facts } from './facts.ts';
import { type Finding, fault } from './finding.ts';
import { findingsOf } from './findings.ts';
import { gather } from './gather.ts';

/** Looks at the whole mesh and names, for each thing that is wrong, what repairs it. */
export async function doctor(mesh: MeshContext): Promise<number> {
  requireAuth(mesh, 'doctor');
  const facts = await gather(mesh);
  const findings = findingsOf(facts).map((f) => runnable(mesh, f));
  const value = {
    space: mesh.space,
    state: findings.some((f) => f.level === 'fault') ? 'faulty' : 'well',
    findings: findings.map((f) => ({ ...f, note: f.note ?? null })),
    as_of: new Date(facts.nowMs).toISOString(),
  };
  mesh.out.data(value, () =>
    findings.length === 0 ? 'nothing is wrong' : findings.map(paragraph).join('\n'),
  );
  return value.state === 'well' ? 0 : ERRORS['not-serving'].exitCode;
}

/** The same look for a monitor. */
export async function check(mesh: MeshContext, format: CheckFormat): Promise<number> {
  const { findings, measures, nowMs } = await measured(mesh).catch((e: unknown) => {
    // These two have no way to tell an error, and an empty file of metrics wakes nobody.
    if (!isPlane3Error(e) || (format !== 'nagios' && format !== 'prometheus')) throw e;
    return { findings: [fault(e.code, e.message, null)], measures: {}, nowMs: Date.now() };
  });
  const { text, exitCode } = renderCheck(
    {
      space: mesh.space,
      findings: findings.map((f) => runnable(mesh, f)),
      measures,
      as_of: new Date(nowMs).toISOString(),
    },
    format,
  );
  process.stdout.write(`${text}\n`);
  return exitCode;
}

async function measured(mesh: MeshContext) {
  requireAuth(mesh, 'check');
  const facts = await gather(mesh);
  return { findings: findingsOf(facts), measures: measuresOf(facts), nowMs: facts.nowMs };
}

const runnable = (mesh: MeshContext, f: Finding): Finding => ({
  ...f,
  what: printable(f.what),
  repair: f.repair === null ? null : mesh.out.runnable(f.repair),
  ...(f.note === undefined ? {} : { note: mesh.out.runnable(f.note) }),
});

function paragraph({ level, id, what, repair, note }: Finding): string {
  const head = level === 'fault' ? pc.red('fault  ') : pc.yellow('warning');
  return [
    `${head}  ${what} [${id}]`,
    ...(repair === null ? [] : [`         repair: ${pc.bold(repair)}`]),
    ...(note === undefined ? [] : [`         ${note}`]),
  ].join('\n');
}

function measuresOf({ status, further, seat, credentials, nowMs }: Facts): Measures {
  const statuses = [status, ...further.map((s) => s.status)];
  /** Of the worst shard that answers: each counts for the whole space. */
  const counter = (part: string, name: string): number | undefined => {
    const told = statuses.flatMap((s) => s?.parts[part]?.counters?.[name] ?? []);
    return told.length === 0 ? undefined : Math.max(...told);
  };
  const ends = credentials.flatMap((c) => (c.expiresAtMs === undefined ? [] : [c.expiresAtMs]));
  const all = {
    dead_letters: counter('reader', 'dead_letters_kept'),
    posts_waiting: counter('fan_out', 'cursor_lag'),
    timers_overdue: counter('schedule_writer', 'overdue_now'),
    lease_age_seconds: seat !== undefined && 'ageMs' in seat ? seat.ageMs / 1_000 : undefined,
    credentials_left_seconds:
      ends.length === 0 ? undefined : Math.round((Math.min(...ends) - nowMs) / 1_000),
  };
  return Object.fromEntries(Object.entries(all).filter(([, n]) => n !== undefined));
}

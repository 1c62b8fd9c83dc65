import { runningOf } from '@plane3/broker';
import { LODGERS } from '@plane3/deliveryd';
import type { StatusData, StatusPart } from '@plane3/endpoint';
import { accountStorage, JetStreamApi, type Link } from '@plane3/link';
import { codedText, ERRORS, isPlane3Error } from '@plane3/protocol';
import type { MeshRecord } from '@plane3/space';
import { type BrokerPart, brokerPart } from './broker-look.ts';
import { isMadeHere, type MeshContext, openStanding } from './context.ts';
import { standingStates } from './credentials.ts';
import { daemonProcess } from './daemon-step.ts';
import { anyFailedWrite, ifAskable } from './failed-writes.ts';
import { lookAtSeats, type SeatLook } from './holder.ts';
import { unreadRevocations } from './kept-revoked.ts';
import { lastTimeOf, lastWords, mtimeOf } from './last-words.ts';
import { isStoreRemoved, STORE_REMOVED } from './made-before.ts';
import { ago, isoOf } from './output.ts';
import { peerStatus, soleAgent } from './peer-status.ts';
import { lastReport } from './renewal.ts';
import { type Seat, seatText } from './seat.ts';
import { type Supervision, supervision } from './service.ts';
import { type ShardReport, shardReport, worstPart } from './shards.ts';
import { fullnessText, isFull, roomsOf, type StoreRoom } from './store-room.ts';
import { table } from './table.ts';
import { unconfirmedLines, undelivered, undeliveredLines } from './undelivered.ts';
import { type WaitingMember, type WaitingReport, waitingMembers } from './waiting.ts';

type Light = 'serving' | 'degraded' | 'down' | 'unknown';

interface PartReport {
  readonly state: string;
  readonly since: string | null;
  readonly reason: string | null;
}

/** Per part: serving, degraded, down, unknown, since when and why; 0 only when all is well. */
export async function status(mesh: MeshContext): Promise<number> {
  const agent = soleAgent(mesh);
  if (agent !== undefined) return peerStatus(mesh, agent);
  const asOf = Date.now();
  const [alive, asked, failedWrite, manager, process, answer, files, supervised] =
    await Promise.all([
      brokerPart(mesh),
      askBroker(mesh),
      ifAskable(mesh, anyFailedWrite),
      managerPart(mesh),
      daemonProcess(mesh),
      daemonAnswer(mesh),
      credentialsPart(mesh, asOf),
      supervision(mesh),
    ]);
  const { full, backstop } = asked;
  const removed = alive.state === 'serving' && isStoreRemoved(mesh) ? STORE_REMOVED : undefined;
  const trouble = removed ?? failedWrite?.text ?? (full && fullnessText(full));
  const broker: BrokerPart =
    alive.state === 'serving' && trouble !== undefined
      ? { ...alive, state: 'degraded', since: null, reason: `${trouble}: cotal doctor` }
      : alive;
  const daemon = daemonPart(mesh, process, answer, broker.state);
  const statuses = answer.looks?.map((l) => l.status) ?? [];
  const credentials = withInForce(files, worstPart(statuses, 'credentials'));
  const states = [broker.state, ...answer.shards.map((s) => s.state)];
  if (mesh.record.mode === 'auth') {
    states.push(daemon.state, credentials.state);
    // That of another machine is looked at there.
    if (manager.state !== 'unknown') states.push(manager.state);
  }
  const parts = { ...partsOf(mesh, statuses), credentials };
  const value = {
    space: mesh.space,
    state: overall(states),
    warnings: warningsOf(parts),
    mode: mesh.record.mode,
    daemon,
    shards: answer.shards,
    broker: { ...broker, sync: mesh.record.sync },
    manager,
    parts,
    undelivered: undelivered(statuses),
    backstop,
    supervision: supervised,
    as_of: new Date(asOf).toISOString(),
  };
  mesh.out.asOf(asOf, 'the daemon, the broker and this host');
  mesh.out.data(value, () =>
    [render(value, asOf, (text) => mesh.out.runnable(text)), ...unconfirmedLines(statuses)].join(
      '\n',
    ),
  );
  return value.state === 'serving' ? 0 : ERRORS['not-serving'].exitCode;
}

/**
 * A part that serves and has a reason needs a person, and so does a lodger that does not: it is no
 * fault, and the exit code stays 0.
 */
const warningsOf = (parts: Readonly<Record<string, PartReport>>): string[] =>
  Object.entries(parts).flatMap(([name, { state, reason }]) =>
    reason !== null && (state === 'serving' || (LODGERS.includes(name) && state !== 'unknown'))
      ? [`${name}: ${reason}`]
      : [],
  );

/** Whatever is none of these words, as `starting`, does not serve. */
export const overall = (states: readonly string[]): Light => {
  if (states.includes('down')) return 'down';
  if (states.every((s) => s === 'serving')) return 'serving';
  return states.every((s) => s === 'serving' || s === 'unknown') ? 'unknown' : 'degraded';
};

/** What needs no daemon, on one connection. */
async function askBroker(
  mesh: MeshContext,
): Promise<{ readonly full?: StoreRoom | undefined; readonly backstop: WaitingReport }> {
  if (mesh.record.mode === 'open')
    return { backstop: { waiting: [], reason: 'open mode is live only' } };
  try {
    const { link } = await openStanding(mesh, 'operator');
    const asked = Promise.all([fullAccount(mesh, link), waitingMembers(mesh, link)]);
    const [full, backstop] = await asked.finally(() => link.close());
    return { full, backstop };
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    return { backstop: { waiting: null, reason: `${e.code}: ${e.message}` } };
  }
}

/** In a full one the broker refuses posts, of which no daemon hears. Who cannot ask is told so by the other parts. */
async function fullAccount(mesh: MeshContext, link: Link): Promise<StoreRoom | undefined> {
  const agents = await accountStorage(new JetStreamApi(link));
  return agents.kind === 'done' ? roomsOf(mesh, agents.value, undefined).find(isFull) : undefined;
}

interface Answer {
  readonly data: StatusData | undefined;
  readonly seat: Seat;
  /** Public key of the account that was asked; `null`: nobody could be asked. */
  readonly account: string | null;
  /** Of every shard of the space; none where it cannot be asked. */
  readonly shards: readonly ShardReport[];
  readonly looks?: readonly SeatLook[];
}

export async function daemonAnswer(mesh: MeshContext): Promise<Answer> {
  if (mesh.record.mode === 'open')
    return { data: undefined, seat: { kind: 'nobody' }, account: null, shards: [] };
  try {
    const looks = await lookAtSeats(mesh);
    const [{ seat, status, account }] = looks;
    return {
      data: status,
      seat,
      account,
      shards: looks.map(shardReport),
      looks,
    };
  } catch (e) {
    const why = codedText(e);
    return { data: undefined, seat: { kind: 'unreadable', why }, account: null, shards: [] };
  }
}

function daemonPart(
  mesh: MeshContext,
  process: Awaited<ReturnType<typeof daemonProcess>>,
  { data, seat, account, shards }: Answer,
  brokerState: string,
) {
  const pid = process.kind === 'running' ? process.pid : (data?.pid ?? null);
  if (mesh.record.mode === 'open')
    return {
      state: 'down',
      reason: 'open mode is live only: no daemon',
      verdict: null,
      account: null,
      incarnation: null,
      pid,
      since: null,
      lease: null,
    };
  if (data === undefined) {
    const isAlive = process.kind === 'running';
    const which = shards.length > 1 ? ' shard 0' : '';
    const end = isAlive
      ? { since: null, reason: `alive, not serving${which} (${seatText(seat)})` }
      : notHere(seat, howItEnded('delivery', mesh));
    const incarnation = isAlive ? (process.incarnation ?? null) : null;
    return {
      // Who cannot ask does not know; without a broker nobody serves.
      state: seat.kind === 'unreadable' && brokerState !== 'down' ? 'unknown' : 'down',
      verdict: seat.kind,
      account,
      incarnation,
      pid,
      lease: leaseOf(seat),
      ...end,
    };
  }
  return {
    state: data.state,
    reason: data.reason ?? null,
    verdict: seat.kind,
    account,
    incarnation: data.incarnation,
    pid,
    since: new Date(data.since).toISOString(),
    lease: { ...leaseOf(seat), holder: data.lease.holder, age_ms: Math.round(data.lease.ageMs) },
  };
}

type Ended = ReturnType<typeof howItEnded>;

/** No process of this root: how its last one ended, unless somebody else sits on the lease. */
const notHere = (seat: Seat, ended: Ended): Ended =>
  seat.kind === 'nobody' || seat.kind === 'unreadable' || seat.kind === 'dead'
    ? ended
    : { since: null, reason: seatText(seat) };

/** What the row says, whoever answers. */
const leaseOf = (seat: Seat) =>
  'holder' in seat
    ? {
        holder: seat.holder,
        age_ms: Math.round(seat.ageMs),
        since: seat.since,
        ready: seat.ready,
      }
    : null;

/**
 * When and why a process ended, as far as it can be told: by its last words, or, if it was killed
 * and had none, by its record, whose time it moves on while it lives.
 */
function howItEnded(
  part: 'delivery' | 'manager',
  { paths }: MeshContext,
): { readonly since: string | null; readonly reason: string } {
  const isDaemon = part === 'delivery';
  const diedMs = mtimeOf(isDaemon ? paths.deliveryPid : paths.managerPid);
  if (diedMs !== undefined)
    return { since: isoOf(diedMs), reason: 'killed: it left its record and no reason' };
  const said = lastWords(isDaemon ? paths.deliveryLog : paths.managerLog);
  return said === undefined
    ? { since: null, reason: 'not running' }
    : { since: isoOf(said.atMs), reason: `not running: ${said.text}` };
}

export async function managerPart(mesh: MeshContext): Promise<PartReport & { pid: number | null }> {
  if (mesh.record.mode === 'open')
    return { state: 'down', since: null, reason: 'open mode needs none', pid: null };
  const running = await runningOf(mesh.paths.managerPid);
  if (running !== undefined) {
    const since = isoOf(lastTimeOf(mesh.paths.managerLog, ['manager.started']));
    return { state: 'serving', since, reason: null, pid: running.pid };
  }
  if (!isMadeHere(mesh))
    return { state: 'unknown', since: null, reason: 'it runs where the mesh was made', pid: null };
  const { since, reason } = howItEnded('manager', mesh);
  return { state: 'down', since, reason: `${reason}; credentials are not renewed`, pid: null };
}

/** `ends_at`: when the first of them does. */
export async function credentialsPart(
  mesh: MeshContext,
  nowMs: number,
): Promise<PartReport & { readonly ends_at: string | null }> {
  if (mesh.record.mode === 'open')
    return { state: 'unknown', since: null, reason: 'open mode', ends_at: null };
  const all = await standingStates(mesh, nowMs);
  // A mesh may do without it; `doctor` warns of that.
  const bad = all
    .filter((c) => c.name !== 'connection-evictor' || c.state !== 'missing')
    .filter((c) => c.state !== 'fresh' && c.state !== 'due')
    .map((c) => `${c.name} ${c.state}`);
  const renewal = lastReport(mesh);
  if (renewal?.state === 'refused' || renewal?.state === 'failing')
    bad.push(`renewal ${renewal.state}: ${renewal.reason ?? ''}`);
  const unread = unreadRevocations(mesh);
  if (unread !== undefined) bad.push(unread);
  const signedMs = Math.max(...all.map((c) => mtimeOf(mesh.paths.credential(c.name)) ?? 0));
  const endsMs = Math.min(...all.map((c) => c.expiresAtMs ?? Number.POSITIVE_INFINITY));
  const ends = { ends_at: isoOf(endsMs) };
  if (bad.length === 0) return { state: 'serving', since: isoOf(signedMs), reason: null, ...ends };
  return { state: 'degraded', since: null, reason: bad.join('; '), ...ends };
}

/** The files of this root may be well while what the daemon has in force is not. */
function withInForce<P extends PartReport>(files: P, inForce: StatusPart | undefined): P {
  if (inForce?.state !== 'degraded') return files;
  const reasons = [files.reason ?? [], `at the daemon: ${inForce.reason ?? inForce.state}`].flat();
  return { ...files, state: 'degraded', since: null, reason: reasons.join('; ') };
}

const PARTS = [
  'fan_out',
  'reader',
  'registry',
  'views',
  'schedule_writer',
  'observer',
  'membership_feed',
] as const;

function partsOf(
  mesh: MeshContext,
  statuses: readonly (StatusData | undefined)[],
): Record<string, PartReport> {
  const why = mesh.record.mode === 'open' ? 'open mode' : 'the daemon did not answer';
  return Object.fromEntries(
    PARTS.map((name) => {
      const part = worstPart(LODGERS.includes(name) ? statuses.slice(0, 1) : statuses, name);
      return [
        name,
        part === undefined
          ? { state: 'unknown', since: null, reason: why }
          : {
              state: part.state,
              since: new Date(part.since).toISOString(),
              reason: part.reason ?? null,
              ...(part.counters === undefined ? {} : { counters: part.counters }),
              ...(part.facts === undefined ? {} : { facts: part.facts }),
            },
      ];
    }),
  );
}

const endsIn = (iso: string, nowMs: number): string =>
  `the first ends in ${ago(Date.parse(iso) - nowMs)}`;

function render(
  value: {
    state: string;
    space: string;
    daemon: { state: string; reason: string | null; since: string | null };
    shards: readonly ShardReport[];
    broker: BrokerPart & Pick<MeshRecord, 'sync'>;
    manager: PartReport;
    parts: Readonly<Record<string, PartReport & { readonly ends_at?: string | null }>>;
    undelivered: Readonly<Record<string, number>>;
    backstop: { waiting: readonly WaitingMember[] | null; reason: string | null };
    supervision: Supervision;
  },
  asOfMs: number,
  runnable: (text: string) => string,
): string {
  const row = (
    name: string,
    p: { state: string; since?: string | null; reason?: string | null },
  ) => [
    name,
    p.state,
    p.since == null ? '' : `since ${ago(asOfMs - Date.parse(p.since))}`,
    runnable(p.reason ?? ''),
  ];
  const { broker } = value;
  const synced = broker.sync === 'always' ? ', each write synced to disk' : '';
  const rows = [
    row('broker', { ...broker, reason: broker.reason ?? `${broker.url}${synced}` }),
    row('manager', value.manager),
    row('daemon', value.daemon),
    ...(value.shards.length > 1 ? value.shards.map((s) => row(`  shard ${s.shard}`, s)) : []),
    ...Object.entries(value.parts).map(([n, p]) =>
      row(`  ${n}`, { ...p, reason: p.reason ?? (p.ends_at ? endsIn(p.ends_at, asOfMs) : null) }),
    ),
  ];
  const lines = [
    `space ${value.space}: ${value.state}`,
    table(['part', 'state', 'since', 'reason'], rows),
    ...undeliveredLines(value.undelivered),
  ];
  const { state, at_boot: atBoot } = value.supervision;
  const boot = `${atBoot ? 'starts' : 'does not start'} at boot`;
  lines.push(runnable(`${state}; ${boot} (cotal service status)`));
  const { waiting, reason } = value.backstop;
  if (waiting === null) lines.push(`who waits for a backstop: unknown (${reason})`);
  else if (waiting.length > 0)
    lines.push(
      table(
        ['joined live, waits for its backstop', 'channel', 'since'],
        waiting.map((w) => [w.member, w.channel, ago(asOfMs - Date.parse(w.since))]),
      ),
    );
  return lines.join('\n');
}

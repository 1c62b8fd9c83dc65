import { Bucket, JetStreamApi, Link, type StoredMessage, within } from '@plane3/link';
import {
  checkpointSpecKey,
  Plane3Error,
  parseRecord,
  parseTimer,
  REFUSED_TIMERS_KEY,
  refusedTimersSchema,
  timerRequestSchema,
} from '@plane3/protocol';
import { mint, newUid, type ProfileArguments, type ProfileName, TrustStore } from '@plane3/space';
import { EndpointTimers } from '@plane3/timers';
import { type MeshContext, openStanding, requireAuth } from './context.ts';
import { ago, printable } from './output.ts';
import { proved } from './proved.ts';
import { table } from './table.ts';

/** The endpoint under which `timers arm` makes its trials. */
const TRIAL_ENDPOINT = 'cotal-trial';
const LIST_MAX = 10_000;
/** Due for longer than this and still standing: the broker fires within a quarter of a second. */
const OVERDUE_MS = 5_000;
/** After the due time the broker fires within its tick; more than this is a failure. */
const FIRE_SLACK_MS = 10_000;

interface ArmedTimer {
  readonly endpoint: string;
  readonly timer_id: string;
  readonly instance: string;
  readonly generation: number | null;
  readonly due: string | null;
  readonly state: 'armed' | 'due' | 'overdue';
  readonly overdue: boolean;
}

/** Armed schedules as the broker keeps them; read from the leader, at most {@link LIST_MAX}. */
export async function timersList(mesh: MeshContext): Promise<void> {
  requireAuth(mesh, 'timers');
  const { link } = await openStanding(mesh, 'operator');
  const nowMs = Date.now();
  try {
    const api = new JetStreamApi(link);
    const filter = `${mesh.names.prefix}.ept.*.*.*.*.armed`;
    const armed: ArmedTimer[] = [];
    for (let from = 1; armed.length < LIST_MAX;) {
      const m = proved(await api.nextOf(mesh.names.streams.timers, filter, from));
      if (m === undefined) break;
      from = m.seq + 1;
      const timer = armedTimer(mesh.names.prefix, m, nowMs);
      if (timer !== undefined) armed.push(timer);
    }
    if (armed.length === LIST_MAX) mesh.out.note(`only the first ${LIST_MAX} that were armed`);
    armed.sort((a, b) => (a.due ?? '').localeCompare(b.due ?? ''));
    mesh.out.asOf(nowMs, 'the broker');
    mesh.out.data(armed, () => listed(armed, nowMs));
  } finally {
    await link.close();
  }
}

function armedTimer(prefix: string, m: StoredMessage, nowMs: number): ArmedTimer | undefined {
  const timer = parseTimer(prefix, m.subject);
  const at = /^@at (.+)$/.exec(m.header('Nats-Schedule') ?? '')?.[1];
  const dueMs = Date.parse(at ?? '');
  if (timer === undefined || Number.isNaN(dueMs)) return undefined;
  const state = dueMs > nowMs ? 'armed' : dueMs > nowMs - OVERDUE_MS ? 'due' : 'overdue';
  return {
    endpoint: timer.endpoint,
    timer_id: timer.timerId,
    instance: timer.instanceId,
    generation: parseRecord(timerRequestSchema, m.body)?.generation ?? null,
    due: new Date(dueMs).toISOString(),
    state,
    overdue: state === 'overdue',
  };
}

function listed(armed: readonly ArmedTimer[], nowMs: number): string {
  if (armed.length === 0) return 'nothing is armed';
  const inTime = (t: ArmedTimer): string => {
    const ms = Date.parse(t.due ?? '') - nowMs;
    return ms > 0 ? `in ${ago(ms)}` : `${ago(-ms)} ago`;
  };
  return table(
    ['endpoint', 'timer', 'generation', 'due', '', 'state'],
    armed.map((t) => [t.endpoint, t.timer_id, t.generation ?? '', t.due ?? '', inTime(t), t.state]),
  );
}

/** The last refused requests, as the schedule writer left them in the vault; the newest first. */
export async function timersRefused(mesh: MeshContext): Promise<void> {
  requireAuth(mesh, 'timers');
  const { link } = await openStanding(mesh, 'operator-vault');
  try {
    const bucket = new Bucket(link, undefined, mesh.names.buckets.state);
    const row = proved(await bucket.get(REFUSED_TIMERS_KEY));
    const { refusals } = parseRecord(refusedTimersSchema, row?.value ?? '') ?? { refusals: [] };
    const value = refusals.toReversed().map(({ subject, reason, detail, atMs }) => {
      const timer = parseTimer(mesh.names.prefix, subject);
      return {
        endpoint: timer?.endpoint ?? null,
        timer_id: timer?.timerId ?? null,
        subject,
        reason,
        detail,
        at: new Date(atMs).toISOString(),
      };
    });
    mesh.out.data(value, () =>
      value.length === 0
        ? 'no request was refused'
        : table(
            ['at', 'endpoint', 'timer', 'reason', 'detail'],
            value.map((r) => [
              r.at,
              r.endpoint ?? '',
              r.timer_id ?? printable(r.subject),
              r.reason,
              printable(r.detail),
            ]),
          ),
    );
  } finally {
    await link.close();
  }
}

/** A checkpoint and its request, as an endpoint would make them; waits for the fire. */
export async function timersArm(mesh: MeshContext, inMs: number): Promise<void> {
  requireAuth(mesh, 'timers');
  const { names } = mesh;
  const instanceId = newUid();
  const timerId = `trial-${newUid().slice(0, 10)}`;
  const endpoint = TRIAL_ENDPOINT;
  const lifetimeMs = inMs + 3_600_000;
  const records = await minted(mesh, 'record-writer', { endpoint }, lifetimeMs);
  const space = await minted(mesh, 'endpoint-author', { endpoint, instanceId }, lifetimeMs);
  const timers = new EndpointTimers({ names, endpoint, instanceId, epoch: '1', space, records });
  try {
    const { promise: firing, resolve: fired } = Promise.withResolvers<number>();
    proved(await timers.onExpired((e) => fired(e.generation)));
    const specs = new Bucket(records, undefined, names.buckets.records);
    const spec = new TextEncoder().encode(JSON.stringify({ kind: 'trial' }));
    proved(await specs.put(checkpointSpecKey(TRIAL_ENDPOINT, timerId), spec));
    const deadlineMs = Date.now() + inMs;
    proved(await timers.request(timerId, deadlineMs));
    mesh.out.note(`requested ${timerId}, due in ${ago(inMs)}`);
    const generation = await within(inMs + FIRE_SLACK_MS, firing);
    if (generation === undefined)
      throw new Plane3Error('timed-out', {
        detail: 'the timer did not fire',
        help: 'look at the schedule writer: cotal status',
      });
    const lateMs = Date.now() - deadlineMs;
    const value = { timer_id: timerId, fired: true, late_ms: lateMs, generation };
    mesh.out.data(value, () => `${timerId} fired, ${lateMs} ms after it was due`);
  } finally {
    // One that did not fire would wait for ever, and nobody hears it any more.
    await timers.cancel(timerId);
    await timers.close({ forGood: true });
    await Promise.all([records.close(), space.close()]);
  }
}

/** A connection under a credential that is made for this trial and never written down. */
async function minted<P extends ProfileName>(
  mesh: MeshContext,
  profile: P,
  args: ProfileArguments[P],
  lifetimeMs: number,
): Promise<Link> {
  const trust = new TrustStore(mesh.root).open(mesh.space);
  const m = await mint({ trust, names: mesh.names, profile, args, lifetimeMs });
  const creds = new TextEncoder().encode(m.creds);
  const { servers, transport } = mesh;
  return Link.open({ name: `cotal ${profile}`, servers, transport, credentials: () => creds });
}

import type { StatusData, StatusPart } from '@plane3/endpoint';
import type { EndpointStats } from '@plane3/endpoint/nats';
import type { FanOutStatus } from '@plane3/fan-out';
import type { ViewFacts } from '@plane3/link';
import type { ReaderCondition, ReaderStatus } from '@plane3/reader';
import type { RegistryStatus, Stuck } from '@plane3/registry';
import { flatCounters } from './counters.ts';
import type { StoreWatch } from './store-watch.ts';
import type { StreamsTrouble } from './streams-watch.ts';

/** The contract of `status` takes no more. */
const REASON_LENGTH_MAX = 1_024;

/** What decides whether the daemon is well. Any member may ask that, so none of it grows with the space. */
export interface ConditionFacts {
  readonly fanOut: FanOutStatus;
  /** Why the class of a channel cannot be written down. */
  readonly classTrouble: string | undefined;
  readonly reader: ReaderCondition;
  readonly store: Pick<StoreWatch, 'isMissing' | 'droppingLimit'>;
  readonly streams: StreamsTrouble | undefined;
  readonly registry: RegistryStatus;
  /** Requests since the term began; none while nobody is answered yet. */
  readonly endpoint: EndpointStats | undefined;
  /** What is followed in memory, by name. */
  readonly views: Readonly<Record<string, ViewFacts>>;
  readonly credentials: StatusPart;
}

export interface StatusFacts extends ConditionFacts {
  readonly reader: ReaderStatus;
  readonly stuck: Stuck | undefined;
  /** Notices of lost posts that are kept for members. */
  readonly lossNotices: number;
  /** How often the fence of the hand-over stream was put again over what was planted on it. */
  readonly fenceRepairs: number;
  readonly fencesLost: number;
  /** Buckets whose last changes were missed when this term began. */
  readonly endsLost: ReadonlySet<string>;
  readonly schedules: StatusPart;
  readonly feed: StatusPart;
  /** Delivery does without the observer, so nothing looks degraded for it. */
  readonly observerTrouble: string | undefined;
  readonly evictor: 'present' | 'absent';
  readonly roster: readonly string[] | undefined;
  /** Wall clock ms at which this term began to serve. */
  readonly sinceMs: number;
}

const servesIf = (isWell: boolean): StatusPart['state'] => (isWell ? 'serving' : 'degraded');

/** Of the parts that delivery depends on. */
const STATE_OF = {
  fan_out: (f) => servesIf(f.fanOut.phase === 'running' && fanOutTrouble(f) === undefined),
  reader: (f) => servesIf(f.reader.phase === 'serving' && readerTrouble(f) === undefined),
  registry: (f) => servesIf(f.registry.state === 'serving'),
  endpoint: (f) => (f.endpoint === undefined ? 'starting' : 'serving'),
  views: (f) => servesIf(staleViews(f).length === 0),
  credentials: (f) => f.credentials.state,
} satisfies Record<string, (f: ConditionFacts) => StatusPart['state']>;

const staleViews = ({ views }: ConditionFacts): string[] =>
  Object.keys(views).filter((name) => views[name]?.state !== 'current');

/**
 * How old each view is: when it was last proved to be complete, and when something changed in it.
 * One that is not current lets nobody decide by it.
 */
function viewsPart(f: StatusFacts): StatusPart {
  const { views, endsLost, sinceMs: since } = f;
  const counters: Record<string, number> = {};
  const facts: Record<string, string> = {};
  for (const [name, v] of Object.entries(views)) {
    if (v.proofAgeMs !== undefined) counters[`${name}.proof_age_ms`] = Math.round(v.proofAgeMs);
    if (v.lastEventAt !== undefined) counters[`${name}.last_event_at`] = v.lastEventAt;
    counters[`${name}.rows`] = v.size;
    if (unreadable(v) > 0) counters[`${name}.unreadable`] = unreadable(v);
    if (endsLost.has(name === 'memberships' ? 'members' : name))
      counters[`${name}.end_lost_at`] = since;
    counters[`${name}.rebuilds`] = v.rebuilds;
    facts[name] = v.reason === undefined ? v.state : `${v.state}: ${v.reason}`;
  }
  const stale = staleViews(f);
  const reason = stale.length > 0 ? `not current: ${stale.join(', ')}` : unreadableIn(views);
  return {
    state: STATE_OF.views(f),
    since,
    ...(reason === undefined ? {} : { reason }),
    counters,
    facts,
  };
}

/** Three of them fit into a reason. */
const KEY_SHOWN_MAX = 256;
const keyOf = (v: ViewFacts): string =>
  v.foreignKey === undefined ? '' : ` (${v.foreignKey.slice(0, KEY_SHOWN_MAX)})`;
const unreadable = (v: ViewFacts): number => v.foreign + v.undelivered;

/** Presence is left out: every agent may write there what it likes, and nothing is owed by it. */
function unreadableIn(views: StatusFacts['views']): string | undefined {
  const counts = Object.entries(views)
    .filter(([name, v]) => name !== 'presence' && unreadable(v) > 0)
    .map(([name, v]) => `${unreadable(v)} of ${name}${keyOf(v)}`);
  return counts.length === 0 ? undefined : `unreadable rows: ${counts.join(', ')}`;
}

function fanOutTrouble({ fanOut, classTrouble }: ConditionFacts): string | undefined {
  const waits = fanOut.waitsForDirectory
    ? 'posts wait until rights, classes and memberships are proved current'
    : undefined;
  const held = classTrouble?.slice(0, REASON_LENGTH_MAX) ?? waits ?? fanOut.starvedBy;
  return fanOut.reason?.detail ?? held;
}

function fanOutPart(f: StatusFacts): StatusPart {
  const { fanOut, lossNotices } = f;
  const reason = fanOutTrouble(f);
  return {
    state: STATE_OF.fan_out(f),
    since: fanOut.since,
    ...(reason === undefined ? {} : { reason }),
    ...(fanOut.reason === undefined ? {} : { facts: { trouble: fanOut.reason.trouble } }),
    counters: flatCounters({
      ...fanOut.counters,
      cursor_lag: fanOut.cursorLag,
      copies_open: fanOut.copiesOpen,
      members_full: fanOut.membersFull,
      loss_notices: lossNotices,
    }),
  };
}

function readerTrouble({ reader, store, streams }: ConditionFacts): string | undefined {
  if (store.isMissing)
    return 'the member store is missing, with all that waited in it: cotal doctor';
  if (store.droppingLimit !== undefined)
    return `the broker drops entries by the member store's ${store.droppingLimit}: cotal doctor`;
  if (reader.handOverMissing) return 'the hand-over stream is missing: entries wait in the store';
  if (streams !== undefined) return `${streams.text.slice(0, REASON_LENGTH_MAX / 2)}: cotal doctor`;
  if (reader.untold === 0) return undefined;
  return `entries of ${reader.untold} members were found by the watchdog only, again and again`;
}

/** It stalls its own member only, so nothing looks degraded for it. */
function unfitIn({ unfitDurables: all }: ReaderStatus): string | undefined {
  if (all.length === 0) return undefined;
  return `${all.length} durables cannot be made right (${all[0]}): cotal doctor`;
}

function readerPart(f: StatusFacts): StatusPart {
  const { reader, fenceRepairs, sinceMs: since } = f;
  const reason = readerTrouble(f) ?? unfitIn(reader);
  const facts = {
    ...(f.streams && { trouble: f.streams.kind }),
    // One slow member is its own affair: it is named, and nothing looks degraded for it.
    ...(reader.oldestUnconfirmed && { oldest_unconfirmed: reader.oldestUnconfirmed.member }),
  };
  return {
    state: STATE_OF.reader(f),
    since,
    ...(reason === undefined ? {} : { reason }),
    counters: flatCounters({
      ...reader.counters,
      durables_unfit: reader.unfitDurables.length,
      fence_repairs: fenceRepairs,
      fences_lost: f.fencesLost,
      oldest_unconfirmed_ms: reader.oldestUnconfirmed?.ageMs ?? 0,
      attached: reader.attached,
      handed_over_now: reader.handedOver,
      withheld: reader.withheld,
      open_publishes: reader.openPublishes,
    }),
    ...(Object.keys(facts).length === 0 ? {} : { facts }),
  };
}

/** What was asked, and what was refused by code: hostile requests show here, not in the log. */
const endpointCounters = (s: EndpointStats | undefined): Record<string, number> =>
  s === undefined
    ? {}
    : flatCounters({
        ...s.counts,
        refusals: s.refusals,
        running: s.running,
        waiting: s.waiting,
      });

const REGISTRY_REASONS = {
  starting: 'the memberships are being read',
  'not-current': 'the memberships are not proved current: posts wait',
  recreated: 'a store of the space was made anew, or lost its end: the daemon begins anew',
  stopped: 'it was told to stop',
} as const;

/** It stalls its own member only, so nothing looks degraded for it. */
const stuckText = ({ count, key, why }: Stuck): string =>
  `${count} joins or leaves fail again and again (${key.slice(0, KEY_SHOWN_MAX)}: ${why.slice(0, REASON_LENGTH_MAX / 2)})`;

function registryPart(f: StatusFacts): StatusPart {
  const { registry, stuck, sinceMs: since } = f;
  const reason =
    registry.state === 'serving' ? stuck && stuckText(stuck) : REGISTRY_REASONS[registry.state];
  return {
    state: STATE_OF.registry(f),
    since,
    ...(reason === undefined ? {} : { reason }),
    counters: flatCounters({
      ...registry.counters,
      rows: registry.rows,
      by_state: registry.byState,
    }),
  };
}

/** The parts of `status`, from the daemon's own facts. */
export function statusParts(f: StatusFacts): StatusData['parts'] {
  const { sinceMs: since } = f;
  return {
    fan_out: fanOutPart(f),
    reader: readerPart(f),
    registry: registryPart(f),
    endpoint: {
      state: STATE_OF.endpoint(f),
      since,
      counters: endpointCounters(f.endpoint),
    },
    views: viewsPart(f),
    schedule_writer: f.schedules,
    membership_feed: f.feed,
    credentials: f.credentials,
    observer: {
      state: 'serving',
      since,
      ...(f.observerTrouble === undefined
        ? {}
        : { reason: f.observerTrouble.slice(0, REASON_LENGTH_MAX) }),
      facts: {
        eviction:
          f.evictor === 'present' ? 'provisioned' : 'deny-new only, eviction not provisioned',
        ...brokersFact(f.roster),
      },
    },
  };
}

const FACT_LENGTH_MAX = 1_024;

/** All or none: by a part of them a listing would count as complete. */
function brokersFact(roster: readonly string[] = []): Record<string, string> {
  const brokers = roster.join(',');
  return brokers === '' || brokers.length > FACT_LENGTH_MAX ? {} : { brokers };
}

/** Parts that live beside delivery. */
export const LODGERS: readonly string[] = ['schedule_writer', 'membership_feed'];

/** The faults of lodgers are shown, and never make delivery look degraded. */
export function overallState(
  ready: boolean,
  f: ConditionFacts,
): { readonly state: 'starting' | 'serving' | 'degraded'; readonly reason?: string } {
  if (!ready) return { state: 'starting' };
  const bad = Object.entries(STATE_OF).flatMap(([name, stateOf]) => {
    const state = stateOf(f);
    return state === 'serving' ? [] : [`${name} ${state}`];
  });
  return bad.length === 0 ? { state: 'serving' } : { state: 'degraded', reason: bad.join(', ') };
}

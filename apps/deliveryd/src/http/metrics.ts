import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import type { DeliveryReport } from '../report.ts';
import type { StoreLook } from '../store-look.ts';
import type { Counts } from '../totals.ts';

/** What is known with or without a term. */
export interface Lasting {
  readonly report: DeliveryReport;
  readonly totals: Counts;
  readonly upMs: number;
  /** For how long fan-out has stood still, in the worst shard. */
  readonly stillMs?: number | undefined;
  /** Of the space's shards, from 0 to 1. */
  readonly heldShare?: number | undefined;
  /** The counters of that part. */
  readonly credentials?: Counts[string] | undefined;
}

/** What a scrape sees: the daemon's own facts and a look at the store of some seconds ago. */
export interface Facts extends Lasting {
  readonly store: StoreLook | undefined;
}

export interface Metric {
  readonly name: `deliveryd_${string}`;
  readonly type: 'counter' | 'gauge';
  readonly help: string;
  /** Its values are few and known to the code: never a channel or a member. */
  readonly label?: string;
  /** One number, or one for each value of the label. Nothing while nobody knows. */
  read(facts: Facts): number | undefined | Readonly<Record<string, number>>;
}

/** One counter of a part, or all below a name that ends in a dot, by the rest of their name. */
function pick(counters: Counts[string] | undefined, name: string): ReturnType<Metric['read']> {
  if (counters === undefined) return undefined;
  if (!name.endsWith('.')) return counters[name];
  const below = Object.entries(counters).filter(([n]) => n.startsWith(name));
  return Object.fromEntries(below.map(([n, value]) => [n.slice(name.length), value]));
}

const of =
  (part: string, name: string): Metric['read'] =>
  ({ report }) =>
    pick(report.parts[part]?.counters, name);

const total =
  (part: string, name: string): Metric['read'] =>
  ({ totals }) =>
    pick(totals[part], name);

const seconds = (ms: number | null | undefined): number | undefined =>
  typeof ms === 'number' ? ms / 1_000 : undefined;

const counter = (
  name: Metric['name'],
  help: string,
  read: Metric['read'],
  label?: string,
): Metric => ({ name, type: 'counter', help, read, ...(label === undefined ? {} : { label }) });

const gauge = (
  name: Metric['name'],
  help: string,
  read: Metric['read'],
  label?: string,
): Metric => ({ name, type: 'gauge', help, read, ...(label === undefined ? {} : { label }) });

/** Counters whose name ends so, by what stands before it. */
const endingIn = (
  counters: Readonly<Record<string, number>> = {},
  end: string,
): Record<string, number> =>
  Object.fromEntries(
    Object.entries(counters)
      .filter(([name]) => name.endsWith(end))
      .map(([name, n]) => [name.slice(0, -end.length), n]),
  );

const viewAges: Metric['read'] = ({ report }) => {
  const ages = endingIn(report.parts['views']?.counters, '.proof_age_ms');
  return Object.fromEntries(Object.entries(ages).map(([name, ms]) => [name, ms / 1_000]));
};

/** Every metric of the daemon; the reference page is made from this. */
export const CATALOGUE: readonly Metric[] = [
  gauge('deliveryd_serving', '1 while the daemon serves as holder of the lease', ({ report }) =>
    report.state === 'serving' ? 1 : 0,
  ),
  gauge('deliveryd_standing_by', '1 while others hold all of its shards', ({ report }) =>
    report.stands_by ? 1 : 0,
  ),
  gauge(
    'deliveryd_shards_held_ratio',
    'Its share of the shards; of all daemons together 1',
    (f) => f.heldShare ?? 0,
  ),
  gauge('deliveryd_uptime_seconds', 'Since the daemon was started', (f) => seconds(f.upMs)),
  gauge('deliveryd_lease_trusted_seconds', 'How long the lease holds without a renewal', (f) =>
    seconds(f.report.lease?.trusted_for_ms),
  ),
  gauge(
    'deliveryd_part_serving',
    '1 while this part serves',
    ({ report }) =>
      Object.fromEntries(
        Object.entries(report.parts).map(([name, p]) => [name, p.state === 'serving' ? 1 : 0]),
      ),
    'part',
  ),
  gauge('deliveryd_view_age_seconds', 'Since this view was proved current', viewAges, 'view'),
  counter('deliveryd_posts_total', 'Posts decided', total('fan_out', 'posts')),
  counter('deliveryd_copies_total', 'Copies written and proved stored', total('fan_out', 'copies')),
  gauge(
    'deliveryd_posts_waiting',
    'Posts the stored cursor does not cover',
    of('fan_out', 'cursor_lag'),
  ),
  gauge(
    'deliveryd_standstill_seconds',
    'For how long scrapes have seen posts wait and none finished, in the worst shard',
    (f) => seconds(f.stillMs ?? 0),
  ),
  counter('deliveryd_posts_buried_total', 'Posts put aside', total('fan_out', 'buried.'), 'reason'),
  counter(
    'deliveryd_posts_evicted_total',
    'Posts lost before they were copied',
    total('fan_out', 'evicted'),
  ),
  counter(
    'deliveryd_copies_over_limit_total',
    'Copies refused to full members',
    total('fan_out', 'over_limit'),
  ),
  counter(
    'deliveryd_catch_up_gaps_total',
    'Joins that may have missed earlier posts',
    total('fan_out', 'catch_up_gaps.'),
    'reason',
  ),
  counter(
    'deliveryd_mentions_total',
    'Mentions, by outcome',
    total('fan_out', 'mentions.'),
    'outcome',
  ),
  gauge(
    'deliveryd_loss_notices',
    'Notices of lost posts kept for members',
    of('fan_out', 'loss_notices'),
  ),
  gauge(
    'deliveryd_members_full',
    'Members whose part of the store is full',
    of('fan_out', 'members_full'),
  ),
  counter('deliveryd_handed_over_total', 'Copies handed over', total('reader', 'handed_over')),
  counter(
    'deliveryd_redelivered_total',
    'Of these, not for the first time',
    total('reader', 'redelivered'),
  ),
  counter(
    'deliveryd_confirmed_total',
    'Entries confirmed by their member',
    total('reader', 'confirmed'),
  ),
  counter(
    'deliveryd_disposed_total',
    'Entries owed no more',
    total('reader', 'disposed.'),
    'reason',
  ),
  gauge(
    'deliveryd_withheld_entries',
    'Entries withheld from members that are there',
    of('reader', 'withheld.'),
    'reason',
  ),
  counter(
    'deliveryd_taken_back_total',
    'Copies taken back',
    total('reader', 'taken_back.'),
    'cause',
  ),
  counter(
    'deliveryd_acks_ignored_total',
    'Acks that confirm nothing',
    total('reader', 'acks_ignored.'),
    'why',
  ),
  counter(
    'deliveryd_repairs_total',
    'Stalls of a member that were repaired',
    total('reader', 'watchdog_repairs'),
  ),
  gauge('deliveryd_members_attached', 'Members that are there', of('reader', 'attached')),
  gauge('deliveryd_memberships', 'Memberships, by state', of('registry', 'by_state.'), 'state'),
  gauge('deliveryd_store_entries', 'Entries in the member store', (f) => f.store?.entries),
  gauge('deliveryd_store_members', 'Members with entries', (f) => f.store?.members),
  gauge('deliveryd_store_oldest_seconds', 'Age of the oldest entry; 0 without any', (f) =>
    f.store === undefined ? undefined : (f.store.oldest_age_ms ?? 0) / 1_000,
  ),
  gauge('deliveryd_dead_letters', 'Dead letters kept', (f) => f.store?.dead_letters),
  gauge('deliveryd_dead_letter_oldest_seconds', 'Age of the oldest one; 0 without any', (f) =>
    f.store === undefined ? undefined : (f.store.dead_letter_oldest_age_ms ?? 0) / 1_000,
  ),
  gauge(
    'deliveryd_credential_left_seconds',
    'Until a credential in force ends',
    ({ credentials }) => endingIn(credentials, '.left_seconds'),
    'credential',
  ),
  gauge(
    'deliveryd_credential_spent_ratio',
    'Of its lifetime; it is renewed at 0.75',
    ({ credentials }) => endingIn(credentials, '.spent_ratio'),
    'credential',
  ),
  counter('deliveryd_timers_armed_total', 'Timers armed', of('schedule_writer', 'armed')),
  counter(
    'deliveryd_timers_refused_total',
    'Timer requests refused',
    of('schedule_writer', 'refused.'),
    'reason',
  ),
  gauge(
    'deliveryd_timers_overdue',
    'Timers due and not fired',
    of('schedule_writer', 'overdue_now'),
  ),
];

/** The text of one scrape. */
export async function scrape(facts: Facts, process: Registry): Promise<string> {
  const registry = new Registry();
  for (const { name, help, type, label, read } of CATALOGUE) {
    const value = read(facts);
    if (value === undefined) continue;
    const labelNames = label === undefined ? [] : [label];
    const registers = [registry];
    const metric =
      type === 'counter'
        ? new Counter({ name, help, labelNames, registers })
        : new Gauge({ name, help, labelNames, registers });
    if (typeof value === 'number') metric.inc(value);
    else for (const [of, n] of Object.entries(value)) metric.inc({ [label as string]: of }, n);
  }
  return `${await registry.metrics()}\n${await process.metrics()}`;
}

/** Memory, processor time and event-loop delay of this process. */
export function processMetrics(): Registry {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, prefix: 'deliveryd_' });
  return registry;
}

import {
  type ApiRefusal,
  CONSUMER_LIST_TIMEOUT_MS,
  type ConsumerInfo,
  JetStreamApi,
  type NamedConsumerConfig,
  type StreamInfo,
} from '@plane3/link';
import {
  bucketStream,
  type DurableConfig,
  directDurable,
  directDurableConfig,
  directSubject,
  done,
  handOverDurable,
  handOverDurableConfig,
  handOverSubject,
  type Lifecycle,
  type Outcome,
  type Principal,
  roleDurableConfig,
  type SpaceNames,
} from '@plane3/protocol';
import { type AgentRow, fixedDifferences } from '../agents.ts';
import { CONSUMERS_MAX } from '../streams.ts';
import { beginIn } from './direct-begin.ts';
import type { AdminLinks } from './links.ts';

/** Of one bucket, for all processes with one credential: each shard of the daemon is one. */
const FOLLOWERS_MAX = 100;
const DURABLES_AT_ONCE = 16;

/**
 * The hand-over durable of an agent, its direct one, and that of its role; those that are there stay.
 * @param onSkip as of {@link makeMissingDurables}
 */
export async function makeDurables(
  links: AdminLinks,
  member: Lifecycle,
  { role, directBegin }: AgentRow,
  onSkip: (member: Lifecycle) => void,
): Promise<Outcome<unknown, ApiRefusal>> {
  const { names } = links;
  const api = new JetStreamApi(await links.get('provisioner'));
  const stream = await api.streamInfo(names.streams.dlv);
  if (stream.kind !== 'done') return stream;
  const isReplicated = stream.value.config.num_replicas > 1;
  const wanted = handOverDurableConfig(names, member, undefined, isReplicated);
  const cleared = await clearWrong(links, api, member, wanted);
  if (cleared.kind !== 'done') return cleared;
  // Where it stands tells the daemon what a power cut took (ADR 55).
  const dlv = await ensureDurable(api, names.streams.dlv, wanted, { bringsBack: false });
  if (dlv.kind !== 'done') return dlv;
  const frontier = await api.streamInfo(names.streams.dm);
  if (frontier.kind !== 'done') return frontier;
  const dm = await ensureDirect(api, names, frontier.value, { member, directBegin, onSkip });
  if (dm.kind !== 'done' || role === undefined) return dm;
  return ensureDurable(api, names.streams.task, roleDurableConfig(names, role));
}

interface DirectWish extends DurablesWish {
  readonly member: Lifecycle;
  readonly directBegin: AgentRow['directBegin'];
  readonly onSkip: (member: Lifecycle) => void;
}

function ensureDirect(api: JetStreamApi, names: SpaceNames, dm: StreamInfo, w: DirectWish) {
  const begin = beginIn(dm, w.directBegin, w.dmIncarnation);
  const config = directDurableConfig(names, w.member, begin?.frontier ?? dm.state.last_seq);
  // Before: where the answer is lost, the next try finds it there.
  const onMaking = (): void => {
    if (begin === undefined && dm.state.messages > 0) w.onSkip(w.member);
  };
  return ensureDurable(api, names.streams.dm, config, { makes: w.makes ?? true, onMaking });
}

export interface DurablesWish {
  /** Of the stream of direct messages, while a restore has not marked it yet. */
  readonly dmIncarnation?: string;
  /** `false`: none is made. For whoever works beside a retirement, which may have just removed one. */
  readonly makes?: boolean;
}

/**
 * The direct and role durables that living agents lack; answers how many. Those that stand beyond the end are
 * brought back (ADR 37). No row is written: that could hide from a daemon that the rights have lost
 * their end (ADR 48).
 * @param onSkip its direct durable begins at the end, for want of a known place
 */
export async function makeMissingDurables(
  links: AdminLinks,
  agents: readonly { readonly lifecycle: Lifecycle; readonly row: AgentRow }[],
  onSkip: (member: Lifecycle) => void,
  wish: DurablesWish = {},
): Promise<Outcome<number, ApiRefusal>> {
  const { makes = true } = wish;
  const { names } = links;
  const api = new JetStreamApi(await links.get('provisioner'));
  const info = await api.streamInfo(names.streams.dm);
  if (info.kind !== 'done') return info;
  const living = agents.filter((a) => a.row.retiredAt === undefined);
  const steps = living.map(
    ({ lifecycle: member, row: { directBegin } }) =>
      () =>
        ensureDirect(api, names, info.value, { ...wish, member, directBegin, onSkip }),
  );
  for (const role of new Set(living.flatMap((a) => a.row.role ?? [])))
    steps.push(() =>
      ensureDurable(api, names.streams.task, roleDurableConfig(names, role), { makes }),
    );
  let made = 0;
  while (steps.length > 0)
    for (const o of await Promise.all(steps.splice(0, DURABLES_AT_ONCE).map((step) => step()))) {
      if (o.kind !== 'done') return o;
      if (o.value === 'made') made++;
    }
  return done(made);
}

/** What it had in its hands, and the durables by which it got it. */
export async function removeDurables(
  links: AdminLinks,
  member: Lifecycle,
): Promise<Outcome<void, ApiRefusal>> {
  const purged = await takeBack(links, member, 'deprovisioner');
  if (purged.kind !== 'done') return purged;
  const { dlv, dm } = links.names.streams;
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const handOver = await api.consumerDelete(dlv, handOverDurable(member));
  if (handOver.kind !== 'done') return handOver;
  const direct = await api.consumerDelete(dm, directDurable(member));
  return direct.kind === 'done' ? done(undefined) : direct;
}

/**
 * Direct messages are addressed to a principal, so they go only while no lifecycle of it lives. The end
 * of the stream is read before that is asked: whoever gets a row later is owed nothing up to there.
 */
export async function removeDirectMessages<R extends string>(
  links: AdminLinks,
  to: Principal,
  living: () => Promise<Outcome<readonly unknown[], R>>,
): Promise<Outcome<void, R | ApiRefusal>> {
  const { prefix, streams } = links.names;
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const info = await api.streamInfo(streams.dm);
  if (info.kind !== 'done') return info;
  const lives = await living();
  if (lives.kind !== 'done') return lives;
  const { last_seq: lastSeq } = info.value.state;
  if (lives.value.length > 0) return done(undefined);
  const subject = directSubject(prefix, to, { owner: '*', actor: '*' });
  const purged = await api.purge(streams.dm, { subject, upToSeq: lastSeq + 1 });
  return purged.kind === 'done' ? done(undefined) : purged;
}

/**
 * Ends a hand-over durable that can never be made right. What was handed over is taken back first:
 * a new durable would give it out once more, confirmed or not.
 */
async function clearWrong(
  links: AdminLinks,
  api: JetStreamApi,
  member: Lifecycle,
  wanted: DurableConfig,
): Promise<Outcome<void, ApiRefusal>> {
  const { dlv } = links.names.streams;
  const found = await api.consumerInfo(dlv, wanted.durable_name);
  if (found.kind === 'unknown') return found;
  if (found.kind === 'refused')
    return found.reason === 'not-found' ? takeBackAny(links, api, member) : done(undefined);
  if (fixedDifferences(wanted, found.value.config, found.value.paused) === undefined)
    return done(undefined);
  const purged = await takeBack(links, member, 'deprovisioner');
  if (purged.kind !== 'done') return purged;
  const remover = new JetStreamApi(await links.get('deprovisioner'));
  const gone = await remover.consumerDelete(dlv, wanted.durable_name);
  return gone.kind === 'done' ? done(undefined) : gone;
}

/** For a durable that went with its broker, which may have brought back what was removed (ADR 72). */
async function takeBackAny(
  links: AdminLinks,
  api: JetStreamApi,
  member: Lifecycle,
): Promise<Outcome<void, ApiRefusal>> {
  const { prefix, streams } = links.names;
  const subjectsFilter = handOverSubject(prefix, member);
  const info = await api.streamInfo(streams.dlv, { subjectsFilter });
  if (info.kind !== 'done') return info;
  const isEmpty = info.value.state.subjects?.[subjectsFilter] === undefined;
  return isEmpty ? done(undefined) : takeBack(links, member, 'deprovisioner');
}

/** Takes the unconfirmed hand-overs of a member back; its entries stay in the member store. */
export async function takeBack(
  links: AdminLinks,
  member: Lifecycle,
  profile: 'operator' | 'deprovisioner',
): Promise<Outcome<void, ApiRefusal>> {
  const { names } = links;
  const api = new JetStreamApi(await links.get(profile));
  const subject = handOverSubject(names.prefix, member);
  const purged = await api.purge(names.streams.dlv, { subject });
  return purged.kind === 'done' ? done(undefined) : purged;
}

/** One that exists with other settings is left as it is: its position must survive. */
async function ensureDurable(
  api: JetStreamApi,
  stream: string,
  config: DurableConfig,
  { bringsBack = true, makes = true, onMaking = (): void => undefined } = {},
): Promise<Outcome<'made' | 'found' | 'missing', ApiRefusal>> {
  const known = await api.consumerInfo(stream, config.durable_name);
  if (known.kind === 'done') {
    if (!bringsBack) return done('found');
    const back = await api.consumerBringBack(known.value);
    return back.kind === 'done' ? done('found') : back;
  }
  if (known.kind === 'unknown' || known.reason !== 'not-found') return known;
  if (!makes) return done('missing');
  onMaking();
  const made = await api.durableCreate(stream, config as NamedConsumerConfig);
  if (made.kind === 'done') return done('made');
  // The daemon makes missing ones too, and may have been first, with settings of its own.
  const now = await api.consumerInfo(stream, config.durable_name);
  return now.kind === 'done' ? done('made') : made;
}

/**
 * Ends the followers of presence and channels that agents who are gone have left, also those that push to whom they like.
 * Every agent may read both, so no change of rights waits for this.
 */
export async function endStrays(links: AdminLinks): Promise<Outcome<void, ApiRefusal>> {
  const { presence, channels } = links.names.buckets;
  for (const [profile, bucket] of [
    // Of the same name, so that an agent who knows the vault's key can make them there (ADR 84).
    ['provisioner-vault', channels],
    ['deprovisioner', presence],
    ['deprovisioner', channels],
  ] as const) {
    const api = new JetStreamApi(await links.get(profile), { timeoutMs: CONSUMER_LIST_TIMEOUT_MS });
    const ended = await endStraysOf(api, bucketStream(bucket));
    if (ended.kind !== 'done') return ended;
  }
  return done(undefined);
}

/**
 * Followers of a bucket have names of their makers' choice, so nobody can tell whose one is. An honest
 * one sends to an inbox in which somebody listens, and few send to the same; should its client be connecting just now,
 * that makes another. Somebody may go on making them: what a full stream holds is looked at once.
 */
async function endStraysOf(api: JetStreamApi, stream: string): Promise<Outcome<void, ApiRefusal>> {
  const kept = new Map<string, number>();
  const isStray = ({ push_bound, config }: ConsumerInfo): boolean => {
    const [inbox = ''] = config.deliver_subject?.split('.') ?? [];
    if (push_bound !== true || !inbox.startsWith('_INBOX_')) return true;
    const of = (kept.get(inbox) ?? 0) + 1;
    kept.set(inbox, of);
    return of > FOLLOWERS_MAX;
  };
  for (let offset = 0, seen = 0; seen < CONSUMERS_MAX;) {
    const page = await api.consumerPage(stream, offset);
    if (page.kind !== 'done') return page;
    const { consumers, unreadable, listed, isLast } = page.value;
    const strays = [...unreadable, ...consumers.filter(isStray).map((c) => c.name)];
    const ended = await Promise.all(strays.map((name) => api.consumerDelete(stream, name)));
    const failed = ended.find((o) => o.kind !== 'done');
    if (failed !== undefined) return failed;
    if (isLast) break;
    offset += listed - strays.length;
    seen += listed;
  }
  return done(undefined);
}

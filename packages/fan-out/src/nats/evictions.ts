import { type ApiRefusal, inexactThrough, type JetStreamApi, type StreamInfo } from '@plane3/link';
import { done, type Outcome, parseChat } from '@plane3/protocol';
import type { Suspects } from '../ports.ts';

/** Subjects at the stream's own limit whose oldest message is looked up; with more it is not told. */
const SUBJECTS_AT_LIMIT_MAX = 256;
/** Leader reads open at a time. */
const READS_OPEN_MAX = 32;
/** After so many a list is not asked for during a pause. */
const LISTS_FAILED_MAX = 3;
const LIST_PAUSE_MS = 600_000;
/** Of which that is remembered. */
const FILTERS_MAX = 1_024;

const IN_NO_NAME = /[^\w.-]/;

interface Oldest {
  readonly subject: string;
  /** Sequence of the oldest message that is kept. */
  readonly seq: number;
}

export interface AtLimit {
  /** Subjects that hold as many messages as the stream keeps; `undefined`: too many of them, or not known. */
  readonly oldest: readonly Oldest[] | undefined;
  readonly firstSeq: number;
  /** Whether nothing but the limit of a subject makes the stream drop messages by itself. */
  readonly onlyLimit: boolean;
  /** Up to here a subject below its limit may have lost messages too; 0: nowhere. */
  readonly inexactThrough: number;
}

type Result<T> = Outcome<T, ApiRefusal>;

/**
 * Asks the channel stream for lists of its subjects, as long as that does no harm. Any agent can have
 * subjects stored there, so many or so long that the broker cuts off who asks for them (ADR 39).
 */
export class SubjectLists {
  readonly #api: JetStreamApi;
  readonly #stream: string;
  readonly #bytesMax: number;
  /** By filter: lists in a row that did not come or were too long, and when the last one was. */
  readonly #failed = new Map<string, { readonly times: number; readonly atMs: number }>();

  constructor(api: JetStreamApi, stream: string, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#api = api;
    this.#stream = stream;
  }

  /** Which subjects of `filter` may have lost messages to the limit of messages per subject. */
  async atLimit(filter: string): Promise<Result<AtLimit>> {
    const { times = 0, atMs = 0 } = this.#failed.get(filter) ?? {};
    if (times > 0) {
      // A broker that answers nothing says nothing about the list.
      const plain = await this.#api.streamInfo(this.#stream);
      if (plain.kind !== 'done') return plain;
      if (times >= LISTS_FAILED_MAX && performance.now() - atMs < LIST_PAUSE_MS)
        return done(withoutList(plain.value));
    }
    const info = await this.#api.streamInfo(this.#stream, { subjectsFilter: filter });
    this.#failed.delete(filter);
    if (info.kind !== 'done' || bytesOfList(info.value) > this.#bytesMax)
      this.#failed.set(filter, { times: times + 1, atMs: performance.now() });
    const [first = ''] = this.#failed.keys();
    if (this.#failed.size > FILTERS_MAX) this.#failed.delete(first);
    return info.kind === 'done' ? byList(this.#api, this.#stream, info.value) : info;
  }
}

/** At most, as the broker wrote them: a sign that no name has may be six bytes in JSON. */
const bytesOfList = ({ state }: StreamInfo): number =>
  Object.keys(state.subjects ?? {}).reduce(
    (n, s) => n + s.length * (IN_NO_NAME.test(s) ? 6 : 1),
    0,
  );

/** Where the stream has a hole, anybody may have lost something. */
function withoutList({ state }: StreamInfo): AtLimit {
  const isWhole = state.messages === state.last_seq - state.first_seq + 1;
  const oldest = isWhole ? [] : undefined;
  return { oldest, firstSeq: state.first_seq, onlyLimit: false, inexactThrough: 0 };
}

async function byList(
  api: JetStreamApi,
  stream: string,
  { state, config }: StreamInfo,
): Promise<Result<AtLimit>> {
  const limit = config.max_msgs_per_subject;
  const others = [config.max_msgs, config.max_bytes, config.max_age].some((n) => n > 0);
  const onlyLimit =
    limit > 0 && !others && config.allow_rollup_hdrs !== true && config.allow_msg_ttl !== true;
  const at = Object.entries(state.subjects ?? {}).filter(([, n]) => limit > 0 && n >= limit);
  const facts = {
    firstSeq: state.first_seq,
    onlyLimit,
    inexactThrough: inexactThrough({ config }),
  };
  if (at.length > SUBJECTS_AT_LIMIT_MAX) return done({ ...facts, oldest: undefined });
  const oldest: Oldest[] = [];
  for (let i = 0; i < at.length; i += READS_OPEN_MAX) {
    const some = at
      .slice(i, i + READS_OPEN_MAX)
      .map(async ([listed]) => [listed, await api.nextOf(stream, listed, 1)] as const);
    for (const [listed, o] of await Promise.all(some)) {
      if (o.kind !== 'done') return o;
      if (o.value !== undefined) oldest.push({ subject: o.value.subject, seq: o.value.seq });
      // Purged meanwhile, or the disk has failed the read: it may have lost any. Junk may only be spelt otherwise in a list.
      else if (!IN_NO_NAME.test(listed)) return done({ ...facts, oldest: undefined });
    }
  }
  return done({ ...facts, oldest });
}

/**
 * Whose posts of [fromSeq, toSeq] the limit of one sender and channel can have dropped. A subject
 * below its limit has dropped none, and one at it has dropped nothing above its oldest.
 */
export function suspectsOf(
  prefix: string,
  at: AtLimit,
  range: { readonly fromSeq: number; readonly toSeq: number },
): Suspects {
  const channels = new Set<string>();
  let explained = 0;
  for (const { subject, seq } of at.oldest ?? []) {
    if (seq <= range.fromSeq) continue;
    explained = Math.max(explained, seq - 1);
    const channel = parseChat(prefix, subject)?.channel;
    if (channel !== undefined) channels.add(channel); // what is on no channel is owed to nobody
  }
  // With nothing kept before the range it may as well be the end of a purge.
  const isByLimit = at.onlyLimit && Math.max(at.firstSeq, at.inexactThrough) < range.fromSeq;
  return { channels: [...channels].sort(), complete: isByLimit && explained >= range.toSeq };
}

/** Up to where posts of [fromSeq, toSeq] on these subjects are gone, or may be; 0: none is. */
export function evictedThroughOf(
  { oldest, firstSeq, inexactThrough }: AtLimit,
  range: { readonly fromSeq: number; readonly toSeq: number },
): number {
  if (oldest === undefined) return range.toSeq;
  const through = Math.max(firstSeq - 1, inexactThrough, ...oldest.map(({ seq }) => seq - 1));
  return through < range.fromSeq ? 0 : Math.min(through, range.toSeq);
}

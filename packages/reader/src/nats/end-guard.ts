import type { JetStreamApi, Link } from '@plane3/link';
import { causeOf, done, type Outcome, unknown } from '@plane3/protocol';
import { memberOfDurable } from './confirmations.ts';

/** No machine loses power, starts its broker and wins an election within this time. */
const PROOF_HOLDS_MS = 1_000;
/** Three elections. A durable in memory may elect nobody for as long as one broker is gone (ADR 53). */
const SILENT_WAIT_MS = 30_000;
/** More than a cluster stores between two syncs: a durable that is further on was put there. */
const LOST_MAX = 1_000_000;

/** What the operator should know of the hand-over stream's end. */
export type EndNews =
  /** So many sequences had been given out and were lost; they are used up now. */
  | { readonly kind: 'end-lost'; readonly count: number }
  /** No copy is stored until this is over; told once for each reason. */
  | { readonly kind: 'copies-held'; readonly why: string }
  /** So many did not say where they stand; copies are stored all the same. */
  | { readonly kind: 'durables-silent'; readonly count: number };

export interface EndGuardOptions {
  readonly link: Pick<Link, 'isClustered' | 'generation'>;
  readonly api: Pick<JetStreamApi, 'streamInfo'>;
  /** With the patience that a list needs. */
  readonly lists: Pick<JetStreamApi, 'consumerList'>;
  readonly stream: string;
  /** Stores so many messages that say nothing. */
  readonly useUp: (count: number) => Promise<Outcome<void, string>>;
  readonly onNews: (news: EndNews) => void;
}

/** The stream, by its leader. */
interface End {
  readonly created: string;
  readonly leadership: string;
  readonly lastSeq: number;
  /** Sequences beyond that which had been reached before it was asked. */
  readonly lost: number;
}

/** Lasts until all durables are known to lie within the stream. */
interface Doubt {
  /** Then a silent durable is waited for without limit. */
  isEndLost?: true;
  silent?: { readonly sinceMs: number; readonly leadership: string };
  told?: string;
}

/**
 * A cluster that lost power may give sequences out a second time, and a broker repeats an unconfirmed
 * message by its sequence, whatever the filter: a durable would give out the copies of other members
 * (ADR 55). So no copy is stored under a leader of the stream until it ends beyond every durable.
 */
export class EndGuard {
  readonly #o: EndGuardOptions;
  #seen: End | undefined;
  /** The highest sequence that the stream or a durable is known to have reached. */
  #reachedSeq = 0;
  #doubt: Doubt | undefined;
  /** It ends with the connection, too. */
  #proof: { readonly untilMs: number; readonly generation: number } | undefined;
  #proving: Promise<Outcome<void, string>> | undefined;

  constructor(o: EndGuardOptions) {
    this.#o = o;
  }

  /** A copy may be sent now. A single broker loses nothing while the connection lasts. */
  get isProved(): boolean {
    const { isClustered, generation } = this.#o.link;
    if (this.#doubt !== undefined || generation !== this.#proof?.generation) return false;
    return !isClustered || performance.now() < this.#proof.untilMs;
  }

  /** A copy was stored there. It will be removed by that sequence, which must never be another's. */
  reached(copySeq: number): void {
    this.#reachedSeq = Math.max(this.#reachedSeq, copySeq);
  }

  /** Somebody has met a durable beyond the end. */
  doubt(): void {
    this.#doubt ??= {};
  }

  /** One try, shared by all who ask meanwhile. Under the same leader as before it is one request. */
  prove(): Promise<Outcome<void, string>> {
    this.#proving ??= this.#prove().finally(() => {
      this.#proving = undefined;
    });
    return this.#proving;
  }

  async #prove(): Promise<Outcome<void, string>> {
    const end = await this.#look();
    if (end.kind !== 'done') return end;
    const doubt = this.#doubt;
    if (doubt !== undefined) {
      const settled = await this.#settle(doubt, end.value);
      if (settled.kind !== 'done') {
        const why = causeOf(settled);
        if (why !== doubt.told) this.#o.onNews({ kind: 'copies-held', why });
        doubt.told = why;
        return settled;
      }
      this.#doubt = undefined;
    }
    this.#proof = {
      untilMs: performance.now() + PROOF_HOLDS_MS,
      generation: this.#o.link.generation,
    };
    return done(undefined);
  }

  /** Whatever is not as it was raises a doubt. */
  async #look(): Promise<Outcome<End, string>> {
    // The answer to a later copy may overtake this one.
    const reachedSeq = this.#reachedSeq;
    const info = await this.#o.api.streamInfo(this.#o.stream);
    if (info.kind !== 'done') return info;
    const { created, cluster, state } = info.value;
    // Where a broker does not say since when it leads, each return may be one from its restart.
    const leadership = `${cluster?.leader} ${cluster?.leader_since ?? this.#o.link.generation}`;
    const isSame = created === this.#seen?.created;
    if (!isSame) this.#reachedSeq = 0;
    const lost = isSame ? Math.max(0, reachedSeq - state.last_seq) : 0;
    // On a single broker our durables lie in memory, and end with it.
    const isElected = this.#o.link.isClustered && leadership !== this.#seen?.leadership;
    if (isElected || lost > 0) this.doubt();
    this.reached(state.last_seq);
    this.#seen = { created, leadership, lastSeq: state.last_seq, lost };
    return done(this.#seen);
  }

  async #settle(doubt: Doubt, before: End): Promise<Outcome<void, string>> {
    const { lists, stream, useUp, onNews } = this.#o;
    const listed = await lists.consumerList(stream, ({ name, delivered }) => {
      // One that an agent has moved (ADR 37) has given out nothing since.
      const isReal =
        delivered.consumer_seq > 0 && delivered.stream_seq <= before.lastSeq + LOST_MAX;
      if (isOfMember(name) && isReal) this.reached(delivered.stream_seq);
    });
    if (listed.kind !== 'done') return listed;
    // Once more: the daemon of another shard may have stored what they have given out.
    let end = await this.#look();
    if (end.kind === 'done' && end.value.lost > 0) {
      doubt.isEndLost = true;
      const count = this.#reachedSeq - end.value.lastSeq;
      const used = await useUp(count);
      if (used.kind !== 'done') return used;
      onNews({ kind: 'end-lost', count });
      end = await this.#look();
    }
    if (end.kind !== 'done') return end;
    if (end.value.leadership !== before.leadership) return unknown('the stream has another leader');
    return this.#waitFor(listed.value.silent.filter(isOfMember), doubt, before.leadership);
  }

  #waitFor(silent: string[], doubt: Doubt, leadership: string): Outcome<void, string> {
    if (silent.length === 0) return done(undefined);
    const nowMs = performance.now();
    if (doubt.silent?.leadership !== leadership) doubt.silent = { sinceMs: nowMs, leadership };
    if (doubt.isEndLost || nowMs - doubt.silent.sinceMs < SILENT_WAIT_MS)
      return unknown(`${silent.sort()[0]} does not say where it stands`);
    this.#o.onNews({ kind: 'durables-silent', count: silent.length });
    return done(undefined);
  }
}

const isOfMember = (durable: string): boolean => memberOfDurable(durable) !== undefined;

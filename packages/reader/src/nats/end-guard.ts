import type { ConsumerInfo, JetStreamApi, Link, StreamInfo } from '@plane3/link';
import { causeOf, done, type Outcome, unknown } from '@plane3/protocol';
import { memberOfDurable } from './confirmations.ts';

/** No machine loses power, starts its broker and wins an election within this time. */
const PROOF_HOLDS_MS = 1_000;
/** Three elections. A durable in memory may elect nobody for as long as one broker is gone (ADR 53). */
const SILENT_WAIT_MS = 30_000;

/** What the operator should know of the hand-over stream's end. */
export type EndNews =
  /** So many durables had been further on than the stream now ends. */
  | { readonly kind: 'durables-set-back'; readonly count: number }
  /** No copy is stored until this is over; told once for each reason. */
  | { readonly kind: 'copies-held'; readonly why: string }
  /** So many did not say where they stand; copies are stored all the same. */
  | { readonly kind: 'durables-silent'; readonly count: number };

export interface EndGuardOptions {
  readonly link: Pick<Link, 'isClustered'>;
  readonly api: Pick<JetStreamApi, 'streamInfo' | 'consumerSetBack'>;
  /** With the patience that a list needs. */
  readonly lists: Pick<JetStreamApi, 'consumerList'>;
  readonly stream: string;
  readonly onNews: (news: EndNews) => void;
}

/** Lasts until all durables are known to lie within the stream. */
interface Doubt {
  /** Something showed that the end was lost: then a silent durable is waited for without limit. */
  isEndLost: boolean;
  silent?: { readonly sinceMs: number; readonly leadership: string };
  told?: string;
}

/**
 * A cluster that lost power may give sequences out a second time, and a broker repeats an unconfirmed
 * message by its sequence, whatever the filter: a durable would give out the copies of other members
 * (ADR 55). So no copy is stored under a leader of the stream until no durable stands beyond its end.
 */
export class EndGuard {
  readonly #o: EndGuardOptions;
  #seen: { readonly leadership: string; readonly lastSeq: number } | undefined;
  #doubt: Doubt | undefined;
  #provedUntilMs = 0;
  #returns = 0;
  #proving: Promise<Outcome<void, string>> | undefined;

  constructor(o: EndGuardOptions) {
    this.#o = o;
  }

  /** A copy may be sent now. A single broker sets its durables back by itself, before it listens. */
  get isProved(): boolean {
    return !this.#o.link.isClustered || performance.now() < this.#provedUntilMs;
  }

  /** The connection is back, from whatever has happened. */
  returned(): void {
    this.#returns++;
    this.#provedUntilMs = 0;
  }

  /** One try, shared by all who ask meanwhile. Under the same leader as before it is one request. */
  prove(): Promise<Outcome<void, string>> {
    this.#proving ??= this.#prove().finally(() => {
      this.#proving = undefined;
    });
    return this.#proving;
  }

  async #prove(): Promise<Outcome<void, string>> {
    const before = await this.#look();
    if (before.kind !== 'done') return before;
    const doubt = this.#doubt;
    if (doubt !== undefined) {
      const settled = await this.#settle(doubt, before.value.leadership);
      if (settled.kind !== 'done') {
        const why = causeOf(settled);
        if (why !== doubt.told) this.#o.onNews({ kind: 'copies-held', why });
        doubt.told = why;
        return settled;
      }
      this.#doubt = undefined;
      const after = await this.#look();
      if (after.kind !== 'done') return after;
      if (this.#doubt !== undefined) return unknown('the stream has another leader');
    }
    this.#provedUntilMs = performance.now() + PROOF_HOLDS_MS;
    return done(undefined);
  }

  /** Asks the stream's leader; whatever is not as it was raises a doubt. */
  async #look(): Promise<Outcome<{ leadership: string; lastSeq: number }, string>> {
    const info = await this.#o.api.streamInfo(this.#o.stream);
    if (info.kind !== 'done') return info;
    const now = { leadership: this.#leadershipOf(info.value), lastSeq: info.value.state.last_seq };
    if (now.lastSeq < (this.#seen?.lastSeq ?? 0)) this.#doubt = { isEndLost: true };
    else if (now.leadership !== this.#seen?.leadership) this.#doubt ??= { isEndLost: false };
    this.#seen = now;
    return done(now);
  }

  /** Where a broker does not say since when it leads, each return may be one from its restart. */
  #leadershipOf({ cluster }: StreamInfo): string {
    return `${cluster?.leader} ${cluster?.leader_since ?? this.#returns}`;
  }

  async #settle(doubt: Doubt, leadership: string): Promise<Outcome<void, string>> {
    const beyond: ConsumerInfo[] = [];
    const listed = await this.#o.lists.consumerList(this.#o.stream, (c) => {
      if (isOfMember(c.name) && c.delivered.stream_seq > (this.#seen?.lastSeq ?? 0)) beyond.push(c);
    });
    if (listed.kind !== 'done') return listed;
    // Once more: the daemon of another shard may have stored what they have given out.
    const end = await this.#look();
    if (end.kind !== 'done') return end;
    if (this.#doubt !== doubt || end.value.leadership !== leadership)
      return unknown('the stream has another leader');
    const back = await this.#setBack(doubt, beyond, end.value.lastSeq);
    if (back.kind !== 'done') return back;

    const silent = listed.value.silent.filter(isOfMember);
    if (silent.length === 0) return done(undefined);
    const nowMs = performance.now();
    if (doubt.silent?.leadership !== leadership) doubt.silent = { sinceMs: nowMs, leadership };
    if (doubt.isEndLost || nowMs - doubt.silent.sinceMs < SILENT_WAIT_MS)
      return unknown(`${silent.sort()[0]} does not say where it stands`);
    this.#o.onNews({ kind: 'durables-silent', count: silent.length });
    return done(undefined);
  }

  async #setBack(
    doubt: Doubt,
    durables: readonly ConsumerInfo[],
    lastSeq: number,
  ): Promise<Outcome<void, string>> {
    let count = 0;
    let answer: Outcome<void, string> = done(undefined);
    for (const c of durables) {
      if (c.delivered.stream_seq <= lastSeq) continue;
      // An agent can move one there (ADR 37), which sets this count back.
      if (c.delivered.consumer_seq > 0) doubt.isEndLost = true;
      const o = await this.#o.api.consumerSetBack(c, lastSeq);
      if (o.kind === 'done') count++;
      else if (c.num_ack_pending > 0) answer = unknown(`${c.name} is not set back: ${causeOf(o)}`);
    }
    if (count > 0) this.#o.onNews({ kind: 'durables-set-back', count });
    return answer;
  }
}

const isOfMember = (durable: string): boolean => memberOfDurable(durable) !== undefined;

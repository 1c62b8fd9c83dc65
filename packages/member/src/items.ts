import { paced } from '@plane3/link';
import { done, type Outcome, unknown } from '@plane3/protocol';
import type { Acknowledger } from './acknowledger.ts';
import { CLOSED } from './closed.ts';
import { confirmSeen, giveUpSeen, refuseSeen, type Seen } from './dedup.ts';
import { DirectFailures } from './direct-failures.ts';
import { lastTokens } from './direct-tokens.ts';
import { PULL_BYTES_MAX } from './durable-reader.ts';
import { reasonOf } from './handling.ts';
import type { Held } from './held.ts';
import type { Waiting } from './lanes.ts';
import type { Mailbox } from './mailbox.ts';
import type { ConfirmRefusal, Item } from './model.ts';
import { givenUp, type Notice } from './notices.ts';
import { GIVEN_UP_MAX } from './retries.ts';
import { shownOf } from './shown.ts';

type Confirmed = Outcome<void, ConfirmRefusal>;

/** A direct message comes again each minute: after so many refusals it has had as long as one whose handler fails. */
const REFUSALS_MAX = 4;
/** So long after its last refusal a stuck one is passed over where it would end the pulls for what is behind it. */
const PASSED_OVER_MS = 600_000;
/** No more often is the broker asked whether another process has taken stuck ones. */
const FLOOR_ASKED_EVERY_MS = 10_000;

const isVain = (o: Confirmed): boolean => o.kind !== 'done';

interface Stuck {
  readonly seq: number | undefined;
  readonly notice: Notice;
  readonly reason: string;
  /** Nothing says that it is the message which is bad, and not the handler. */
  readonly mayBeOutage: boolean;
}

export interface ItemsPorts {
  readonly mailbox: Mailbox;
  readonly acks: Acknowledger;
  readonly held: Held;
  /** All was given back: what the host answers now reaches nobody. */
  readonly isClosed: () => boolean;
}

/** What the host or its handler was given, and what it answers for it. */
export class Items {
  readonly #p: ItemsPorts;
  readonly #given = new WeakMap<Item, Waiting>();
  /** Direct messages that nobody here takes, oldest first, without their content. */
  readonly #stuck = new Map<Seen, Stuck>();
  readonly #failures = new DirectFailures();
  readonly #refusals = new WeakMap<Seen, number>();
  readonly #refusedAtMs = new WeakMap<Seen, number>();
  /** Where a stuck one is stored: its sender may have repeated it, and each takes a place of the durable. */
  readonly #seqs = new WeakMap<Seen, Set<number>>();
  /** Copies of stuck ones that have come so far. */
  stuckCame = 0;
  /** So not all direct messages that are out, and not here, are with another process. */
  hasLetGo = false;
  #floorAskedAtMs = Number.NEGATIVE_INFINITY;

  constructor(ports: ItemsPorts) {
    this.#p = ports;
  }

  of(w: Waiting): Item {
    let confirming: Promise<Confirmed> | undefined;
    const item: Item = {
      ...shownOf(w.copy, w.seq),
      kind: w.kind,
      redelivered: w.redelivered,
      confirm: () => {
        this.#p.mailbox.confirming(w);
        confirming ??= this.#confirm(w.seen).finally(() => {
          if (w.seen.tokens.length > 0) confirming = undefined;
        });
        return paced(confirming, isVain);
      },
      refuse: (reason) => paced(this.#refuse(item, w.seen, reasonOf(reason)), isVain),
    };
    this.#given.set(item, w);
    this.#stuck.delete(w.seen);
    return item;
  }

  /** A copy of a direct message is held. */
  cameDirect(seen: Seen, seq: number): void {
    if (!this.#stuck.has(seen)) return;
    this.stuckCame++;
    const { mailbox, held } = this.#p;
    const isRecent =
      performance.now() - (this.#refusedAtMs.get(seen) ?? -Infinity) < PASSED_OVER_MS;
    if (isRecent && seen.stage === 'waiting' && mailbox.bytes('direct') >= PULL_BYTES_MAX) {
      held.drop(seen);
      mailbox.withdraw(seen);
      seen.stage = 'back';
    }
    const seqs = this.#seqs.get(seen) ?? new Set();
    this.#seqs.set(seen, seqs.add(seq));
    if (seqs.size > 1) this.#boundStuck();
  }

  /** Whether the handler still has it: not once it was answered for, or its channel was left. */
  has(item: Item): boolean {
    return this.#handled(item) !== undefined;
  }

  /** The handler failed. `true`: it is owed, and stays with the handler. `patienceMs`: for so long that would try it. */
  failed(item: Item, reason: string, patienceMs: number): boolean {
    const w = this.#handled(item);
    if (w === undefined) return false;
    const { seen, copy } = w;
    if (seen.tokens.length === 0) {
      this.#p.mailbox.forget(seen);
      return false;
    }
    const failures = this.#failures;
    if (item.kind !== 'direct' || failures.failed(seen, copy.bytes)) return true;
    this.#letGo(seen);
    if (failures.failingMs(seen) >= patienceMs)
      this.#keepStuck(item, seen, reason, failures.mayBeOutage(seen));
    return false;
  }

  /** The handler is called no more for it. A post ends as a dead letter. */
  givenUp(item: Item, reason: string): void {
    const seen = this.#handled(item)?.seen;
    if (seen === undefined) return;
    this.#failures.drop(seen);
    if (item.kind === 'direct')
      this.#keepStuck(item, seen, reason, this.#failures.mayBeOutage(seen));
    else this.#giveUp(seen, reason);
  }

  /** Nothing tells of a confirm by another process. `floor`: up to where all direct messages are confirmed. */
  async dropTakenElsewhere(floor: () => Promise<number | undefined>): Promise<void> {
    const nowMs = performance.now();
    if (this.#stuck.size === 0 || nowMs - this.#floorAskedAtMs < FLOOR_ASKED_EVERY_MS) return;
    this.#floorAskedAtMs = nowMs;
    const upTo = (await floor()) ?? 0;
    for (const [seen, { seq = Infinity }] of this.#stuck)
      if (seq <= upTo && seen.stage === 'handling') this.#letGo(seen);
  }

  /**
   * The handler is stopped. What is idle, not begun or to be tried again, waits for whoever reads
   * next; a call that has not ended has its message as a host that read it.
   */
  stopped(idle: readonly Item[], underWay: Item | undefined): void {
    this.#p.mailbox.putAgain(idle.flatMap((item) => this.#handled(item) ?? []));
    const called = underWay && this.#handled(underWay);
    if (called !== undefined) called.seen.stage = 'surfaced';
    for (const seen of this.#stuck.keys()) if (seen.stage === 'handling') seen.stage = 'back';
    this.#stuck.clear();
    this.#failures.dropAll();
  }

  /**
   * The channel is left: the handler does not get what is idle of it, however late it would come to
   * that. A copy that is owed all the same, as a mention is, is new.
   */
  left(channel: string, idle: readonly Item[]): void {
    for (const item of idle) {
      const seen = item.channel === channel ? this.#handled(item)?.seen : undefined;
      if (seen === undefined) continue;
      this.#given.delete(item);
      this.#p.mailbox.forget(seen);
    }
  }

  #handled(item: Item): Waiting | undefined {
    const w = this.#given.get(item);
    return w?.seen.stage === 'handling' ? w : undefined;
  }

  #giveUp(seen: Seen, reason: string): void {
    this.#p.held.drop(seen);
    for (const token of lastTokens(giveUpSeen(seen, reason)))
      void this.#p.acks.refuse(token, reason);
  }

  /** Direct messages have no dead letters: they wait for the next process, but not so many that the broker gives out no others. */
  #keepStuck({ from, id, seq }: Item, seen: Seen, reason: string, mayBeOutage: boolean): void {
    this.#stuck.set(seen, { seq, notice: givenUp(from, id, reason), reason, mayBeOutage });
    this.#boundStuck();
  }

  /** What takes most places goes first, else the oldest: for good, or to be tried anew when the broker repeats it. */
  #boundStuck(): void {
    const placesOf = (seen: Seen): number => this.#seqs.get(seen)?.size ?? 1;
    let places = 0;
    for (const seen of this.#stuck.keys()) places += placesOf(seen);
    if (places <= GIVEN_UP_MAX) return;
    const mostFirst = [...this.#stuck].sort(([a], [b]) => placesOf(b) - placesOf(a));
    for (const [gone, why] of mostFirst) {
      places -= placesOf(gone);
      this.#seqs.delete(gone);
      if (why.mayBeOutage) {
        this.#letGo(gone);
        this.#failures.anew(gone);
      } else {
        this.#answered(gone);
        this.#giveUp(gone, why.reason);
        this.#p.mailbox.notice(why.notice);
      }
      if (places <= GIVEN_UP_MAX) return;
    }
  }

  async #refuse(item: Item, seen: Seen, reason: string): Promise<Confirmed> {
    if (this.#p.isClosed()) return unknown(CLOSED);
    if (item.kind === 'direct') {
      this.#refuseDirect(item, seen, reason);
      return done(undefined);
    }
    this.#answered(seen);
    const asks = refuseSeen(seen, reason).map((token) => this.#p.acks.refuse(token, reason));
    return (await Promise.all(asks)).find((o) => o.kind !== 'done') ?? done(undefined);
  }

  #refuseDirect(item: Item, seen: Seen, reason: string): void {
    if (seen.stage === 'confirmed' || seen.stage === 'back') return;
    this.#letGo(seen);
    const refusals = (this.#refusals.get(seen) ?? 0) + 1;
    this.#refusals.set(seen, refusals);
    if (refusals >= REFUSALS_MAX) this.#keepStuck(item, seen, reason, false);
  }

  /** Of a direct message. The broker is told nothing: it comes again after its ack wait. */
  #letGo(seen: Seen): void {
    this.#answered(seen);
    seen.stage = 'back';
    this.#refusedAtMs.set(seen, performance.now());
    this.hasLetGo = true;
  }

  /** What could not be acknowledged stays with the post: a second confirm tries it again. */
  async #confirm(seen: Seen): Promise<Confirmed> {
    if (this.#p.isClosed()) return unknown(CLOSED);
    this.#answered(seen);
    this.#failures.taken();
    let worst: Confirmed =
      seen.stage === 'back' && seen.tokens.length === 0
        ? unknown('it was given back, and comes again')
        : done(undefined);
    const asks = lastTokens(confirmSeen(seen)).map(async (token) => {
      const answer = await this.#p.acks.confirm(token);
      if (answer.kind === 'done') return;
      worst = answer;
      seen.tokens.push(token);
    });
    await Promise.all(asks);
    return worst;
  }

  #answered(seen: Seen): void {
    this.#stuck.delete(seen);
    this.#failures.drop(seen);
    this.#p.held.drop(seen);
    this.#p.mailbox.withdraw(seen);
  }
}

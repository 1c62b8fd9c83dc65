import { type BrokerClock, epochNs, isoTime, NS_PER_MS, rfc3339, type Stamp } from './clock.ts';
import type { Dropped } from './election.ts';
import type { Stored } from './shelf.ts';
import type { Stream } from './stream.ts';
import { Filter } from './subjects.ts';
import { extended, headerBlock, type Message } from './wire.ts';

export interface ConsumerConfig {
  readonly name?: string;
  readonly durable_name?: string;
  readonly filter_subject?: string;
  readonly filter_subjects?: readonly string[];
  readonly deliver_subject?: string;
  readonly deliver_policy?: string;
  readonly opt_start_seq?: number;
  readonly ack_policy?: string;
  readonly ack_wait?: number;
  readonly max_deliver?: number;
  readonly max_ack_pending?: number;
  readonly max_waiting?: number;
  readonly headers_only?: boolean;
  readonly inactive_threshold?: number;
  readonly mem_storage?: boolean;
  readonly [field: string]: unknown;
}

/** What a consumer needs of the broker around it. */
export interface Surroundings {
  readonly clock: BrokerClock;
  /** Hands `m`, which bears its own subject, to whoever listens on `to`. */
  send(to: string, m: Message): void;
  /** Somebody listens on that subject. */
  isHeard(subject: string): boolean;
  /** Unused for longer than its threshold. */
  abandoned(c: Consumer): void;
  handedOut(c: Consumer, m: Stored): void;
}

interface Pull {
  readonly reply: string;
  left: number;
  bytesLeft: number;
  readonly endsMs: number;
  readonly cancel: () => void;
}

interface Pending {
  readonly consumerSeq: number;
  dueMs: number;
  deliveries: number;
}

const ACK_WAIT_NS = 30_000 * NS_PER_MS;
const EPHEMERAL_IDLE_NS = 5_000 * NS_PER_MS;
const EMPTY = Buffer.alloc(0);

/** The broker fills in what a client leaves out. */
export function withDefaults(c: ConsumerConfig): ConsumerConfig {
  const acks = c.ack_policy !== undefined && c.ack_policy !== 'none';
  const name = c.name ?? c.durable_name;
  return {
    deliver_policy: 'all',
    ack_policy: 'none',
    replay_policy: 'instant',
    max_deliver: -1,
    num_replicas: 0,
    ...(acks ? { ack_wait: ACK_WAIT_NS, max_ack_pending: 1_000 } : {}),
    ...(c.deliver_subject === undefined ? { max_waiting: 512 } : {}),
    ...(c.durable_name === undefined ? { inactive_threshold: EPHEMERAL_IDLE_NS } : {}),
    ...c,
    ...(name === undefined ? {} : { name }),
  };
}

/** One consumer: where it is in its stream, what is unacknowledged, who waits. */
export class Consumer {
  config: ConsumerConfig;
  readonly name: string;
  readonly created: Stamp;
  /** What becomes of a call about it while it has no leader. */
  vacant: Dropped | undefined;
  readonly #stream: Stream;
  readonly #around: Surroundings;
  #filter: Filter;
  /** The first part of `last_per_subject`. */
  #first: number[] = [];
  #next: number;
  #consumerSeq = 0;
  #streamSeq: number;
  #floor: { consumer: number; stream: number };
  /** The floor as it is on disk: a while behind. */
  #written: { consumer: number; stream: number };
  readonly #pending = new Map<number, Pending>();
  #pulls: Pull[] = [];
  #cancelDue: () => void = () => {};
  #usedMs: number;
  #gone = false;

  constructor(config: ConsumerConfig, stream: Stream, around: Surroundings, created: Stamp) {
    this.config = withDefaults(config);
    this.name = this.config.name as string;
    this.created = created;
    this.#stream = stream;
    this.#around = around;
    this.#filter = filterOf(config);
    this.#next = this.#begin();
    this.#streamSeq = this.#next - 1;
    this.#floor = { consumer: 0, stream: this.#next - 1 };
    this.#written = this.#floor;
    this.#usedMs = around.clock.wallMs();
  }

  update(config: ConsumerConfig): void {
    this.config = withDefaults(config);
    this.#filter = filterOf(config);
  }

  get pushes(): boolean {
    return this.config.deliver_subject !== undefined;
  }

  pull(request: string, reply: string): void {
    if (reply === '') return;
    const { clock } = this.#around;
    this.#usedMs = clock.wallMs();
    const r = readPull(request);
    const ends = r.expires === undefined ? undefined : r.expires / NS_PER_MS;
    this.#pulls = this.#pulls.filter((p) => this.#around.isHeard(p.reply));
    if (this.#pulls.length >= (this.config.max_waiting ?? 512)) {
      this.#status(reply, '409 Exceeded MaxWaiting');
      return;
    }
    const pull: Pull = {
      reply,
      left: r.batch,
      bytesLeft: r.max_bytes ?? Number.POSITIVE_INFINITY,
      endsMs: ends === undefined ? Number.POSITIVE_INFINITY : clock.wallMs() + ends,
      cancel: ends === undefined ? () => {} : clock.after(ends, () => this.#expire(pull)),
    };
    this.#pulls.push(pull);
    this.pump();
    if (r.no_wait === true && this.#pulls.includes(pull)) {
      this.#drop(pull);
      this.#status(reply, '404 No Messages');
    }
  }

  /** `+ACK`, `-NAK`, `+TERM`, `+WPI`, `+NXT`; an empty body acknowledges too. */
  acknowledge(seq: number, consumerSeq: number, body: string): void {
    this.#usedMs = this.#around.clock.wallMs();
    const pending = this.#pending.get(seq);
    if (pending === undefined) return;
    if (body.startsWith('-NAK')) {
      // Without a delay it is queued, whatever the clock does then (seed 101028330).
      const delayMs = nakDelayMs(body);
      pending.dueMs = delayMs === 0 ? 0 : this.#around.clock.wallMs() + delayMs;
      this.#watchDue();
    } else if (body.startsWith('+WPI')) {
      pending.dueMs = this.#around.clock.wallMs() + this.#ackWaitMs;
    } else if (this.config.ack_policy === 'all') {
      for (const [s, p] of [...this.#pending]) if (p.consumerSeq <= consumerSeq) this.#settle(s);
    } else this.#settle(seq);
    this.pump();
  }

  /** Hands out what can be handed out. */
  pump(): void {
    while (!this.#gone && this.vacant === undefined) {
      const to = this.#target();
      if (to === undefined) return;
      const due = this.#due();
      const m = this.#stream.read(due ?? this.#nextNew());
      if (m === undefined) return;
      if (!this.#fits(to, m)) continue;
      this.#deliver(to, m);
    }
  }

  /**
   * The broker's process ended: pulls are gone, and with `forgets` all that it learned since its
   * state was written last.
   */
  restart(forgets: boolean): void {
    this.endPulls();
    this.vacant = undefined;
    this.#usedMs = this.#around.clock.wallMs();
    if (forgets) this.reset(this.#written);
    this.#watchDue();
  }

  /** It goes on behind `floor`, and waits for no answer any more. */
  reset(floor: { consumer: number; stream: number }): void {
    this.#floor = floor;
    this.#written = floor;
    this.#next = floor.stream + 1;
    this.#streamSeq = floor.stream;
    this.#consumerSeq = floor.consumer;
    this.#pending.clear();
  }

  /** Its stream has lost all behind that sequence, and it has lost as much. */
  goBack(last: number): void {
    this.reset({ ...this.#floor, stream: Math.min(this.#floor.stream, last) });
  }

  /** An acknowledgement of that sequence. */
  awaits(seq: number): boolean {
    return this.#pending.has(seq);
  }

  removed(m: Stored): void {
    if (this.#pending.has(m.seq)) this.#settle(m.seq);
  }

  close(status: string): void {
    this.#gone = true;
    this.#cancelDue();
    this.endPulls(status);
  }

  /** Without a status nobody is told. */
  endPulls(status?: string): void {
    for (const p of this.#pulls) {
      p.cancel();
      if (status !== undefined) this.#status(p.reply, status);
    }
    this.#pulls = [];
  }

  /** Ends a consumer that nobody uses; writes the state of one that is used. */
  tidy(): void {
    this.#written = this.#floor;
    const threshold = this.config.inactive_threshold ?? 0;
    if (threshold <= 0) return;
    const now = this.#around.clock.wallMs();
    const used = this.pushes
      ? this.#around.isHeard(this.config.deliver_subject as string)
      : this.#pulls.some((p) => this.#around.isHeard(p.reply));
    if (used) this.#usedMs = now;
    else if (now - this.#usedMs > threshold / NS_PER_MS) this.#around.abandoned(this);
  }

  info(): object {
    this.#stream.expire();
    this.#pulls = this.#pulls.filter((p) => this.#around.isHeard(p.reply));
    return {
      stream_name: this.#stream.name,
      name: this.name,
      created: rfc3339(this.created),
      config: this.config,
      delivered: { consumer_seq: this.#consumerSeq, stream_seq: this.#streamSeq },
      ack_floor: { consumer_seq: this.#floor.consumer, stream_seq: this.#floor.stream },
      num_ack_pending: this.#pending.size,
      num_redelivered: [...this.#pending.values()].filter((p) => p.deliveries > 1).length,
      num_waiting: this.#pulls.length,
      num_pending: this.#waiting(),
      ...(this.pushes
        ? { push_bound: this.#around.isHeard(this.config.deliver_subject as string) }
        : {}),
      ts: isoTime(this.#around.clock.wallMs()),
    };
  }

  get #ackWaitMs(): number {
    return (this.config.ack_wait ?? ACK_WAIT_NS) / NS_PER_MS;
  }

  #begin(): number {
    const { shelf } = this.#stream;
    const { deliver_policy: policy, opt_start_seq } = this.config;
    if (policy === 'by_start_sequence') return Math.max(1, opt_start_seq ?? 1);
    if (policy === 'new') return shelf.last + 1;
    if (policy === 'last') {
      const all = shelf.lastPerSubject(this.#filter);
      return all.at(-1) ?? shelf.last + 1;
    }
    if (policy === 'last_per_subject') {
      this.#first = shelf.lastPerSubject(this.#filter);
      return shelf.last + 1;
    }
    return Math.max(1, shelf.first);
  }

  #waiting(): number {
    return this.#first.length + this.#stream.shelf.countFrom(this.#filter, this.#next);
  }

  #target(): Pull | 'push' | undefined {
    const max = this.config.max_ack_pending ?? -1;
    if (this.config.ack_policy !== 'none' && max > 0 && this.#pending.size >= max)
      if (!this.#isSomethingDue()) return undefined;
    if (this.pushes)
      return this.#around.isHeard(this.config.deliver_subject as string) ? 'push' : undefined;
    for (;;) {
      const first = this.#pulls[0];
      if (first === undefined || this.#around.isHeard(first.reply)) return first;
      this.#drop(first);
    }
  }

  #isSomethingDue(): boolean {
    const now = this.#around.clock.wallMs();
    for (const p of this.#pending.values()) if (p.dueMs <= now) return true;
    return false;
  }

  /** Something handed out before, whose time to acknowledge is over. */
  #due(): Stored | undefined {
    const now = this.#around.clock.wallMs();
    for (const [seq, p] of this.#pending) {
      if (p.dueMs > now) continue;
      const m = this.#stream.shelf.get(seq);
      if (m !== undefined) return m;
      this.#settle(seq);
    }
    return undefined;
  }

  #nextNew(): Stored | undefined {
    const { shelf } = this.#stream;
    for (;;) {
      const seq = this.#first[0];
      if (seq === undefined) break;
      const m = shelf.get(seq);
      if (m !== undefined) return m;
      this.#first.shift();
    }
    return shelf.next(this.#filter, this.#next);
  }

  #fits(to: Pull | 'push', m: Stored): boolean {
    if (to === 'push') return true;
    const bytes = (m.headers?.length ?? 0) + m.body.length + m.subject.length;
    if (bytes <= to.bytesLeft) {
      to.bytesLeft -= bytes;
      return true;
    }
    this.#drop(to);
    this.#status(to.reply, '409 Message Size Exceeds MaxBytes');
    return false;
  }

  #deliver(to: Pull | 'push', m: Stored): void {
    const { clock } = this.#around;
    const consumerSeq = ++this.#consumerSeq;
    const again = this.#pending.get(m.seq);
    const deliveries = (again?.deliveries ?? 0) + 1;
    if (again === undefined) this.#advance(m.seq);
    if (this.config.ack_policy !== 'none') {
      const dueMs = clock.wallMs() + this.#ackWaitMs;
      this.#pending.delete(m.seq);
      this.#pending.set(m.seq, { consumerSeq, dueMs, deliveries });
      this.#watchDue();
    } else this.#floor = { consumer: consumerSeq, stream: m.seq };
    const position = `${deliveries}.${m.seq}.${consumerSeq}.${epochNs(m)}.${this.#waiting()}`;
    const reply = `$JS.ACK.${this.#stream.name}.${this.name}.${position}`;
    const inbox = to === 'push' ? (this.config.deliver_subject as string) : to.reply;
    this.#around.handedOut(this, m);
    this.#around.send(inbox, { subject: m.subject, reply, ...this.#contentOf(m) });
    if (to !== 'push' && --to.left <= 0) this.#drop(to);
  }

  #contentOf({ headers, body }: Stored): Pick<Message, 'headers' | 'body'> {
    if (this.config.headers_only !== true) return { headers, body };
    return { headers: extended(headers, [['Nats-Msg-Size', body.length]]), body: EMPTY };
  }

  #advance(seq: number): void {
    if (this.#first[0] === seq) this.#first.shift();
    else this.#next = seq + 1;
    this.#streamSeq = Math.max(this.#streamSeq, seq);
  }

  #settle(seq: number): void {
    this.#pending.delete(seq);
    let stream = this.#streamSeq;
    let consumer = this.#consumerSeq;
    for (const [s, p] of this.#pending) {
      stream = Math.min(stream, s - 1);
      consumer = Math.min(consumer, p.consumerSeq - 1);
    }
    this.#floor = { consumer, stream: Math.max(stream, this.#floor.stream) };
  }

  #watchDue(): void {
    this.#cancelDue();
    let soonest = Number.POSITIVE_INFINITY;
    for (const p of this.#pending.values()) soonest = Math.min(soonest, p.dueMs);
    if (soonest === Number.POSITIVE_INFINITY) return;
    const waitMs = Math.max(0, soonest - this.#around.clock.wallMs());
    this.#cancelDue = this.#around.clock.after(waitMs, () => {
      this.pump();
      if (!this.#gone && this.#pending.size > 0 && !this.#isSomethingDue()) this.#watchDue();
    });
  }

  #expire(pull: Pull): void {
    if (!this.#pulls.includes(pull)) return;
    this.#drop(pull);
    const left: [string, number][] = [
      ['Nats-Pending-Messages', pull.left],
      ['Nats-Pending-Bytes', 0],
    ];
    this.#status(pull.reply, '408 Request Timeout', left);
  }

  #drop(pull: Pull): void {
    pull.cancel();
    this.#pulls = this.#pulls.filter((p) => p !== pull);
  }

  #status(to: string, status: string, lines: [string, number][] = []): void {
    const headers = headerBlock(status, lines);
    this.#around.send(to, { subject: to, reply: '', headers, body: EMPTY });
  }
}

const filterOf = (c: ConsumerConfig): Filter =>
  new Filter(
    c.filter_subjects ??
      (c.filter_subject === undefined || c.filter_subject === '' ? [] : [c.filter_subject]),
  );

interface PullRequest {
  readonly batch: number;
  readonly expires?: number;
  readonly max_bytes?: number;
  readonly no_wait?: boolean;
}

function readPull(text: string): PullRequest {
  if (text === '') return { batch: 1 };
  if (/^\d+$/.test(text)) return { batch: Number(text) };
  const json = JSON.parse(text) as Partial<PullRequest>;
  return { ...json, batch: Math.max(1, json.batch ?? 1) };
}

function nakDelayMs(body: string): number {
  const json = body.slice('-NAK'.length).trim();
  if (json === '') return 0;
  return ((JSON.parse(json) as { delay?: number }).delay ?? 0) / NS_PER_MS;
}

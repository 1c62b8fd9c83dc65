import { type BrokerClock, isoTime, type Stamp } from './clock.ts';
import { Consumer, type ConsumerConfig, type Surroundings } from './consumer.ts';
import type { Dropped, Election } from './election.ts';
import type { ApiError } from './errors.ts';
import { Schedules } from './schedules.ts';
import type { Shelf, Stored } from './shelf.ts';
import { Stream, type StreamConfig } from './stream.ts';
import { headOf } from './subjects.ts';
import type { Message } from './wire.ts';

const API = '$JS.API.';
/** Under this name an account may import the part of the API that destroys. */
const PRIVATE_API = /^_API_[0-9a-f]+\./;
/** A call that the leader of the stream answers, with that stream. */
const CALL_OF_LEADER = /^(?:\$JS\.API|_API_\w+)\.STREAM\.(?:INFO|PURGE|MSG\.\w+)\.([^.]+)$/;
/** The same of a consumer. */
const CALL_OF_CONSUMER =
  /^(?:\$JS\.API|_API_\w+)\.CONSUMER\.(?:INFO|CREATE|RESET)\.([^.]+)\.([^.]+)/;
const ACK = '$JS.ACK.';
const TIDY_EVERY_MS = 5_000;

/** Subjects whose stream is remembered. */
const KEEPERS_MAX = 4_096;

interface Ports {
  send(to: string, m: Message): void;
  isHeard(subject: string): boolean;
  /** Whether this answer arrives a second time. */
  repeats(): boolean;
  /** Whether this answer never leaves, though the work is done and the connection stands. */
  forgets(): boolean;
  /** A request to the API; false: nobody answers such a one. */
  request(js: JetStream, operation: string, m: Message): boolean;
}

/** Whoever looks on from outside; nothing depends on it. */
export interface StreamWatch {
  stored(stream: string, m: Stored, account: string): void;
  refused(stream: string, m: Message, error: ApiError): void;
  removed(stream: string, m: Stored): void;
  handedOut(stream: string, consumer: string, m: Stored): void;
  acknowledged(stream: string, m: Stored): void;
}

export interface Kept {
  readonly stream: Stream;
  readonly consumers: Map<string, Consumer>;
  /** What answers the next batched read in place of the leader, if anything: a replica that differs. */
  replica?: (() => Shelf | undefined) | undefined;
  election?: Election | undefined;
  /** In RFC 3339. */
  ledSince: string;
}

/** Streams and consumers of one account. */
export class JetStream {
  readonly streams = new Map<string, Kept>();
  readonly clock: BrokerClock;
  readonly #account: string;
  readonly #ports: Ports;
  readonly #schedules: Schedules;
  readonly #watch: StreamWatch | undefined;
  /** Which stream takes a subject; null: none. */
  readonly #keepers = new Map<string, Kept | null>();
  /** First tokens of what streams take; most messages are answers, which none takes. */
  readonly #heads = new Set<string>();
  #stamps = 0;

  constructor(account: string, clock: BrokerClock, ports: Ports, watch: StreamWatch | undefined) {
    this.#account = account;
    this.#watch = watch;
    this.clock = clock;
    this.#ports = ports;
    this.#schedules = new Schedules(clock, (m) => this.#ports.send(m.subject, m));
    const look = (): void => {
      for (const { consumers } of this.streams.values())
        for (const c of [...consumers.values()]) c.tidy();
      clock.after(TIDY_EVERY_MS, look);
    };
    clock.after(TIDY_EVERY_MS, look);
  }

  /** Whether the message was for the broker: a request, an acknowledgement or a stream's. */
  take(subject: string, m: Message): boolean {
    const head = subject.startsWith('_API_') ? PRIVATE_API.exec(subject)?.[0] : undefined;
    if (head !== undefined) return this.#request(subject.slice(head.length), m);
    if (subject.startsWith('$JS.')) {
      if (subject.startsWith(API)) return this.#request(subject.slice(API.length), m);
      if (subject.startsWith(ACK)) return this.#acknowledge(subject, m);
    }
    const kept = this.#keeperOf(subject);
    if (kept === undefined) return false;
    this.#store(kept, subject === m.subject ? m : { ...m, subject });
    return true;
  }

  /** Whether a stream or the API would take it. Pulls and direct reads go to a stream by other ways. */
  isWriteOrCall(subject: string): boolean {
    if (subject.includes('.MSG.NEXT.') || subject.includes('.DIRECT.GET.')) return false;
    return (
      subject.startsWith(API) || PRIVATE_API.test(subject) || this.#keeperOf(subject) !== undefined
    );
  }

  /** `undefined`: no election is in the way of that message of a client. */
  meetElection(m: Message): Dropped | undefined {
    const name = CALL_OF_LEADER.exec(m.subject)?.[1];
    if (name !== undefined) return this.streams.get(name)?.election?.meet(m, true);
    const [, stream, consumer = ''] = CALL_OF_CONSUMER.exec(m.subject) ?? [];
    if (stream !== undefined) return this.streams.get(stream)?.consumers.get(consumer)?.vacant;
    if (m.subject.startsWith(ACK)) return undefined; // it is for a consumer as well
    return this.#keeperOf(m.subject)?.election?.meet(m, false);
  }

  /** The stream has a new leader, whose log has those changes. */
  elected(kept: Kept, log: readonly Message[]): void {
    kept.election = undefined;
    kept.ledSince = isoTime(this.clock.wallMs());
    if (this.streams.get(kept.stream.name) !== kept) return;
    for (const m of log) this.take(m.subject, m);
    kept.stream.batches.clear();
  }

  #keeperOf(subject: string): Kept | undefined {
    if (!this.#heads.has(headOf(subject)) && !this.#heads.has('>')) return undefined;
    const known = this.#keepers.get(subject);
    if (known !== undefined) return known === null ? undefined : known;
    const tokens = subject.split('.');
    const found = [...this.streams.values()].find((k) => k.stream.takes(tokens));
    if (this.#keepers.size >= KEEPERS_MAX) this.#keepers.clear();
    this.#keepers.set(subject, found ?? null);
    return found;
  }

  /** A subscription appeared: a consumer that pushes may have waited for it. */
  heard(subject: string): void {
    if (!subject.startsWith('_INBOX')) return;
    for (const { consumers } of this.streams.values())
      for (const c of consumers.values()) if (c.config.deliver_subject === subject) c.pump();
  }

  add(config: StreamConfig, created: Stamp = this.#stamp()): Kept {
    const stream = new Stream(config, this.clock, created);
    const kept: Kept = { stream, consumers: new Map(), ledSince: isoTime(this.clock.wallMs()) };
    stream.shelf.onRemoved = (m: Stored) => {
      for (const c of kept.consumers.values()) c.removed(m);
      this.#watch?.removed(stream.name, m);
    };
    this.streams.set(config.name, kept);
    this.#learn(config);
    return kept;
  }

  configure({ stream }: Kept, config: StreamConfig): void {
    stream.configure(config);
    this.#learn(config);
  }

  #learn({ name, subjects = [name] }: StreamConfig): void {
    for (const s of subjects) this.#heads.add(/^[*>]/.test(s) ? '>' : headOf(s));
    this.#keepers.clear();
  }

  addConsumer(kept: Kept, config: ConsumerConfig): Consumer {
    const around: Surroundings = {
      clock: this.clock,
      send: (to, m) => this.#ports.send(to, m),
      isHeard: (subject) => this.#ports.isHeard(subject),
      abandoned: (c) => this.removeConsumer(kept, c.name),
      handedOut: (c, m) => this.#watch?.handedOut(kept.stream.name, c.name, m),
    };
    const consumer = new Consumer(config, kept.stream, around, this.#stamp());
    kept.consumers.set(consumer.name, consumer);
    return consumer;
  }

  removeConsumer(kept: Kept, name: string): boolean {
    kept.consumers.get(name)?.close('409 Consumer Deleted');
    return kept.consumers.delete(name);
  }

  removeStream(name: string): boolean {
    const kept = this.streams.get(name);
    if (kept === undefined) return false;
    for (const c of [...kept.consumers.keys()]) this.removeConsumer(kept, c);
    this.#keepers.clear();
    return this.streams.delete(name);
  }

  /** Puts a stream back from a copy of it: the same messages, made now, and nobody reads it. */
  putBack(name: string): void {
    const old = this.streams.get(name);
    if (old === undefined) return;
    const { config, shelf } = old.stream;
    this.removeStream(name);
    this.add(config).stream.shelf.restore(shelf.all(), shelf.last);
  }

  /** A power cut: the stream is as it was then, and its consumers are not beyond it. */
  goBack(name: string, then: Parameters<Shelf['goBack']>[0]): void {
    const kept = this.streams.get(name);
    if (kept === undefined) return;
    kept.stream.shelf.goBack(then);
    for (const c of kept.consumers.values()) c.goBack(then.last);
    if (kept.stream.config.allow_msg_schedules === true)
      for (const m of then.messages) this.#schedules.stored(kept.stream, m.seq);
  }

  /**
   * The process ended and a new one reads the store: what was in memory only is gone. With
   * `forgets` acknowledgements that were not on disk yet are gone too.
   */
  restart(forgets: () => boolean): void {
    for (const kept of this.streams.values()) {
      this.elected(kept, []);
      kept.stream.restart();
      for (const c of [...kept.consumers.values()])
        if (c.config.mem_storage === true || c.config.durable_name === undefined)
          this.removeConsumer(kept, c.name);
        else c.restart(forgets());
    }
  }

  reply(to: string, body: object | string, headers?: Buffer): void {
    const text = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
    if (this.#ports.forgets()) return;
    this.answer(to, text, headers);
    if (this.#ports.repeats()) this.answer(to, text, headers);
  }

  answer(to: string, body: Buffer, headers: Buffer | undefined): void {
    if (to !== '') this.#ports.send(to, { subject: to, reply: '', headers, body });
  }

  #store(kept: Kept, m: Message): void {
    const { stream } = kept;
    const batch = stream.batches.take(m);
    if (batch?.length === 0) return;
    const answer = batch === undefined ? stream.store(m) : stream.storeAll(batch);
    if (answer.kind === 'refused') {
      this.#watch?.refused(stream.name, m, answer.error);
      this.reply(m.reply, { error: answer.error, stream: stream.name, seq: 0 });
      return;
    }
    const { seq, duplicate } = answer;
    const count = batch?.length ?? 1;
    const more = duplicate ? ',"duplicate": true' : batch === undefined ? '' : `,"count":${count}`;
    this.reply(m.reply, `{"stream":"${stream.name}","seq":${seq}${more}}`);
    if (duplicate) return;
    for (let at = seq - count + 1; at <= seq; at++)
      this.#watch?.stored(stream.name, stream.shelf.get(at) as Stored, this.#account);
    if (stream.config.allow_msg_schedules === true) this.#schedules.stored(stream, seq);
    for (const c of kept.consumers.values()) {
      // A sequence that comes a second time: whoever pulls there can have it with a NAK.
      if (c.awaits(seq))
        this.#watch?.handedOut(stream.name, c.name, stream.shelf.get(seq) as Stored);
      c.pump();
    }
  }

  #request(operation: string, m: Message): boolean {
    const next = /^CONSUMER\.MSG\.NEXT\.([^.]+)\.([^.]+)$/.exec(operation);
    if (next !== null) {
      const consumer = this.streams.get(next[1] as string)?.consumers.get(next[2] as string);
      if (consumer === undefined || consumer.pushes || consumer.vacant) return false;
      consumer.pull(m.body.toString(), m.reply);
      return true;
    }
    return this.#ports.request(this, operation, m);
  }

  /** `$JS.ACK.<stream>.<consumer>.<deliveries>.<seq>.<consumer seq>.<ns>.<pending>` */
  #acknowledge(subject: string, m: Message): boolean {
    const t = subject.split('.');
    // Only a stream that answers nothing may keep them.
    for (const kept of this.streams.values())
      if (kept.stream.config.no_ack === true && !kept.election && kept.stream.takes(t))
        this.#store(kept, { ...m, reply: '' });
    const [name, seq] = [t[2] as string, Number(t[5])];
    const kept = this.streams.get(name);
    const consumer = kept?.consumers.get(t[3] as string);
    if (consumer === undefined || consumer.vacant || t.length !== 9) return false;
    const awaited = consumer.awaits(seq) ? kept?.stream.shelf.get(seq) : undefined;
    consumer.acknowledge(seq, Number(t[6]), m.body.toString());
    if (awaited !== undefined && !consumer.awaits(seq)) this.#watch?.acknowledged(name, awaited);
    this.reply(m.reply, '');
    return true;
  }

  /** No two things are made at the same moment. */
  #stamp(): Stamp {
    return { ms: this.clock.wallMs(), ns: ++this.#stamps % 1_000_000 };
  }
}

import { Bucket, headerOf, type JetStreamApi, type Link, type Publisher } from '@plane3/link';
import {
  bucketStream,
  bucketSubject,
  checkpointStatusKey,
  checkpointStatusSchema,
  done,
  type Outcome,
  parseRecord,
  parseTimer,
  readFire,
  type SpaceNames,
  type TimerSubject,
  timerRequestSchema,
  unknown,
} from '@plane3/protocol';
import type {
  Armed,
  ArmedRow,
  AskedRow,
  CheckpointRow,
  FireRow,
  NoteRow,
  Position,
} from '../model.ts';
import type { HandedOver, Inventory, Walked, WalkRefusal } from '../ports.ts';
import { readArmed } from './armed-message.ts';
import { factsOf } from './request-facts.ts';
import { type WalkedMessage, type WalkOrder, walk } from './walk.ts';

/** Rows `timer.<endpoint>.<timerId>.<iid>.<epoch>` of the daemon's state bucket. */
const NOTE_KEYS = 'timer.*.*.*.*';
const noteKey = (t: TimerSubject): string =>
  `timer.${t.endpoint}.${t.timerId}.${t.instanceId}.${t.epoch}`;
/** A note outlives the deadline by a day, so that an outage of that length loses nothing. */
const NOTE_SPARE_MS = 86_400_000;
/** A note that is taken away stays as a mark for this long. */
const FORGET_SECONDS = 1;
const MS_PER_SECOND = 1_000;

const encoder = new TextEncoder();

export interface InventoryParts {
  readonly names: SpaceNames;
  readonly space: { readonly link: Link; readonly api: JetStreamApi };
  readonly vault: {
    readonly link: Link;
    readonly api: JetStreamApi;
    readonly publisher: Publisher;
  };
}

export class NatsInventory implements Inventory {
  readonly #p: InventoryParts;
  readonly #notes: Bucket;

  constructor(parts: InventoryParts) {
    const { names, vault } = parts;
    this.#p = parts;
    this.#notes = new Bucket(vault.link, vault.publisher, names.buckets.state);
  }

  checkpoints(after: Position | undefined, onRow: (r: CheckpointRow) => void): Promise<Walked> {
    const { records } = this.#p.names.buckets;
    const filter = bucketSubject(records, checkpointStatusKey('*', '*'));
    const order = { stream: bucketStream(records), filter, after };
    return this.#walk('vault', order, ({ m, seq, storedMs }) => {
      const [endpoint, timerId] = m.subject.split('.').slice(-3) as [string, string];
      const status = parseRecord(checkpointStatusSchema, m.data);
      onRow({ endpoint, timerId, status, seq, storedMs });
    });
  }

  armed(onRow: (r: ArmedRow) => void): Promise<Walked> {
    const { prefix } = this.#p.names;
    return this.#walk('space', this.#timers('armed'), ({ m, seq, storedMs }) => {
      const timer = parseTimer(prefix, m.subject);
      if (timer === undefined) return;
      onRow({ timer, armed: readArmed(prefix, timer, headerOf(m), m.data), seq, storedMs });
    });
  }

  fires(
    after: Position | undefined,
    sinceMs: number,
    onRow: (r: FireRow) => void,
  ): Promise<Walked> {
    const { prefix } = this.#p.names;
    const order = { ...this.#timers('fire'), after, sinceMs };
    return this.#walk('space', order, ({ m, seq, storedMs }) => {
      const timer = parseTimer(prefix, m.subject);
      const fire = timer && readFire(prefix, timer, headerOf(m), m.data);
      if (fire !== undefined) onRow({ timer: timer as TimerSubject, ...fire, seq, storedMs });
    });
  }

  async handedOver(): Promise<Outcome<HandedOver, WalkRefusal>> {
    const { names, space } = this.#p;
    const stream = names.streams.timerRequests;
    const info = await space.api.streamInfo(stream);
    const consumer = await space.api.consumerInfo(stream, names.durables.timers);
    for (const o of [info, consumer]) {
      if (o.kind === 'unknown') return o;
      if (o.kind === 'refused')
        return { ...o, reason: o.reason === 'conflict' ? 'rejected' : o.reason };
    }
    if (info.kind !== 'done' || consumer.kind !== 'done') return unknown('no answer');
    const created = String(info.value.created);
    const { delivered, ack_floor, num_ack_pending, num_pending: waiting } = consumer.value;
    const lastSeq = delivered.stream_seq;
    const seq = num_ack_pending === 0 ? lastSeq : ack_floor.stream_seq;
    return done({ created, seq, lastSeq, waiting });
  }

  asked(
    after: Position | undefined,
    upToSeq: number,
    onRow: (r: AskedRow) => void,
  ): Promise<Walked> {
    const { names } = this.#p;
    const filter = `${names.prefix}.ept.*.*.*.*.schedule`;
    const order = { stream: names.streams.timerRequests, filter, after, upToSeq };
    return this.#walk('space', order, ({ m, seq, storedMs }) => {
      onRow({ facts: factsOf(m), seq, storedMs });
    });
  }

  notes(onRow: (r: NoteRow) => void): Promise<Walked> {
    const { names } = this.#p;
    const { state } = names.buckets;
    const order = { stream: bucketStream(state), filter: bucketSubject(state, NOTE_KEYS) };
    return this.#walk('vault', order, ({ m, seq, storedMs }) => {
      const note = parseRecord(timerRequestSchema, m.data);
      const [endpoint, timerId, instanceId, epoch] = m.subject.split('.').slice(-4) as [
        string,
        string,
        string,
        string,
      ];
      if (note === undefined) return;
      const timer = { endpoint, instanceId, epoch, timerId, verb: 'schedule' } as const;
      const { generation, deadline: deadlineMs } = note;
      onRow({ timer, generation, deadlineMs, seq, storedMs });
    });
  }

  async note(
    timer: TimerSubject,
    { generation, deadlineMs }: Armed,
  ): Promise<Outcome<void, string>> {
    const { timerId } = timer;
    const body = JSON.stringify({ v: 1, timerId, generation, deadline: deadlineMs });
    const livesMs = Math.max(0, deadlineMs - Date.now()) + NOTE_SPARE_MS;
    const ttlSeconds = Math.ceil(livesMs / MS_PER_SECOND);
    const noted = await this.#notes.put(noteKey(timer), encoder.encode(body), undefined, {
      ttlSeconds,
    });
    return noted.kind === 'done' ? done(undefined) : noted;
  }

  async forget(timer: TimerSubject): Promise<Outcome<void, string>> {
    const ttl = { ttlSeconds: FORGET_SECONDS };
    const forgotten = await this.#notes.remove(noteKey(timer), undefined, ttl);
    return forgotten.kind === 'done' ? done(undefined) : forgotten;
  }

  #timers(verb: 'armed' | 'fire'): WalkOrder {
    const { prefix, streams } = this.#p.names;
    return { stream: streams.timers, filter: `${prefix}.ept.*.*.*.*.${verb}` };
  }

  #walk(
    account: 'space' | 'vault',
    order: WalkOrder,
    onMessage: (w: WalkedMessage) => void,
  ): Promise<Walked> {
    const { link, api } = this.#p[account];
    return walk(link, api, order, onMessage);
  }
}

import type { HeaderList, JetStreamApi, Publisher, StoredMessage } from '@plane3/link';
import { done, type Outcome, parseJson, refused } from '@plane3/protocol';
import type { Answer, FanOutCursor } from '../model.ts';
import type { ReadRefusal } from '../ports.ts';
import { toAnswer, toRead } from './answers.ts';

/** The one before the last stays: a power cut may take the last, and not its predecessor's end. */
const CURSORS_KEPT = 2;

interface StoredCursor {
  readonly cursor: FanOutCursor;
  readonly storeSeq: number;
  /** Where the cursor lay that its writer knew last; 0: none. Absent in those of older daemons. */
  readonly follows: number | undefined;
}

export interface CursorsOptions {
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  /** The member store. */
  readonly stream: string;
  readonly subject: string;
}

/**
 * The cursor messages of one shard. The last one need not be the newest: one whose connection broke
 * may land behind those of the next connection, under the same fence. Going by it, fan-out would copy
 * again what members have confirmed since. So each names the one that it follows.
 */
export class Cursors {
  readonly #o: CursorsOptions;
  /** Where the last cursor messages lie, from the one that was read on. */
  #storeSeqs: number[] = [];
  /** Below those lie others: of an earlier process, or of before a reconnect. */
  #hasOlder = true;

  constructor(o: CursorsOptions) {
    this.#o = o;
  }

  async read(): Promise<Outcome<FanOutCursor | undefined, ReadRefusal>> {
    const { api, stream, subject } = this.#o;
    const o = await api.lastOf(stream, subject);
    if (o.kind !== 'done') return toRead(o);
    const newest = o.value === undefined ? done(undefined) : await this.#newestUpTo(o.value);
    if (newest.kind !== 'done') return newest;
    // A store that lost its tail has other messages where the last cursors were.
    this.#storeSeqs = newest.value === undefined ? [] : [newest.value.storeSeq];
    this.#hasOlder = true;
    return done(newest.value?.cursor);
  }

  async write(fields: FanOutCursor, headers: HeaderList): Promise<Answer> {
    const { publisher, stream, subject } = this.#o;
    const follows = this.#storeSeqs.at(-1) ?? 0;
    const body = new TextEncoder().encode(JSON.stringify({ ...fields, follows }));
    const answer = toAnswer(await publisher.publish(subject, body, headers), stream);
    if (answer.kind === 'stored') this.#forgetOld(answer.storeSeq);
    return answer;
  }

  /** Looks at those between the last one and the one that it follows: mostly there is none. */
  async #newestUpTo(message: StoredMessage): Promise<Outcome<StoredCursor, ReadRefusal>> {
    const { api, stream, subject } = this.#o;
    const last = parse(message);
    // A cursor that cannot be read is not "no cursor": going on would start somewhere else.
    if (last === undefined) return refused('rejected', `unreadable cursor at ${message.seq}`);
    let newest = last;
    for (let seq = last.follows ?? last.storeSeq; seq + 1 < last.storeSeq; ) {
      const o = await api.nextOf(stream, subject, seq + 1);
      if (o.kind !== 'done') return toRead(o);
      if (o.value === undefined) break;
      seq = o.value.seq;
      const other = parse(o.value);
      if (other !== undefined && (other.follows ?? 0) > (newest.follows ?? 0)) newest = other;
    }
    return done(newest);
  }

  /**
   * Soon: each message keeps its block, 8 MiB of the broker's disk. What cannot be taken away now
   * goes after the next reconnect or start.
   */
  #forgetOld(storeSeq: number): void {
    this.#storeSeqs.push(storeSeq);
    if (this.#hasOlder) {
      this.#hasOlder = false;
      void this.#forgetBelow(this.#storeSeqs[0] ?? 0);
    }
    const old = this.#storeSeqs.length > CURSORS_KEPT ? this.#storeSeqs.shift() : undefined;
    if (old !== undefined) void this.#o.api.deleteSeq(this.#o.stream, old);
  }

  /** One by one: a purge stops the broker until it has read the blocks of all of them. */
  async #forgetBelow(storeSeq: number): Promise<void> {
    const { api, stream, subject } = this.#o;
    for (;;) {
      const o = await api.nextOf(stream, subject, 1);
      if (o.kind !== 'done' || o.value === undefined || o.value.seq >= storeSeq) return;
      if ((await api.deleteSeq(stream, o.value.seq)).kind !== 'done') return;
    }
  }
}

const isCount = (x: unknown): x is number => Number.isSafeInteger(x) && (x as number) >= 0;

/** Floors that are missing mean "from the beginning": slower, never wrong. */
function parse({ body, seq: storeSeq }: StoredMessage): StoredCursor | undefined {
  const json = parseJson(body);
  if (!json.ok || typeof json.value !== 'object' || json.value === null) return undefined;
  const c = json.value as Partial<Record<keyof FanOutCursor | 'follows', unknown>>;
  if (typeof c.incarnation !== 'string' || !isCount(c.seq)) return undefined;
  const cursor = {
    incarnation: c.incarnation,
    seq: c.seq,
    storeFloor: isCount(c.storeFloor) ? c.storeFloor : 0,
    deadFloor: isCount(c.deadFloor) ? c.deadFloor : 0,
    ...(isCount(c.postAtMs) ? { postAtMs: c.postAtMs } : {}),
  };
  return { cursor, storeSeq, follows: isCount(c.follows) ? c.follows : undefined };
}

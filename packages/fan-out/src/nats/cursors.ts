import {
  type ApiRefusal,
  type HeaderList,
  type JetStreamApi,
  type Publisher,
  provedLastOf,
  provedNextOf,
  type StoredMessage,
} from '@plane3/link';
import { done, type Outcome, parseJson, refused } from '@plane3/protocol';
import type { Answer, FanOutCursor } from '../model.ts';
import type { ReadRefusal } from '../ports.ts';
import { toAnswer, toRead } from './answers.ts';

/** The one before the last stays: a power cut may take the last, and not its predecessor's end. */
const CURSORS_KEPT = 2;

interface StoredCursor {
  readonly cursor: FanOutCursor;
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
 * The cursor message of a shard to go by; `undefined`: it has none. The last one need not be the newest:
 * one whose connection broke may land behind those of the next connection, under the same fence. Going by
 * it, fan-out would copy again what members have confirmed since, and a start would not see that rights
 * were lost. So each names the one that it follows, and those in between are looked at: mostly there is
 * none. A last one that cannot be read is answered as it is.
 */
export async function newestCursor(
  api: JetStreamApi,
  stream: string,
  subject: string,
): Promise<Outcome<StoredMessage | undefined, ApiRefusal>> {
  const o = await provedLastOf(api, stream, subject);
  if (o.kind !== 'done' || o.value === undefined) return o;
  const last = o.value;
  let newest = last;
  for (let seq = parse(last)?.follows ?? last.seq; seq + 1 < last.seq;) {
    const next = await provedNextOf(api, stream, subject, seq + 1);
    if (next.kind !== 'done') return next;
    if (next.value === undefined) break;
    seq = next.value.seq;
    if (isNewer(parse(next.value), parse(newest))) newest = next.value;
  }
  return done(newest);
}

/** The cursor messages of one shard. */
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
    const o = await newestCursor(api, stream, subject);
    if (o.kind !== 'done') return toRead(o);
    const newest = o.value === undefined ? undefined : parse(o.value);
    // A cursor that cannot be read is not "no cursor": going on would start somewhere else.
    if (o.value !== undefined && newest === undefined)
      return refused('rejected', `unreadable cursor at ${o.value.seq}`);
    // A store that lost its tail has other messages where the last cursors were.
    this.#storeSeqs = o.value === undefined ? [] : [o.value.seq];
    this.#hasOlder = true;
    return done(newest?.cursor);
  }

  async write(fields: FanOutCursor, headers: HeaderList): Promise<Answer> {
    const { publisher, stream, subject } = this.#o;
    const follows = this.#storeSeqs.at(-1) ?? 0;
    const body = new TextEncoder().encode(JSON.stringify({ ...fields, follows }));
    const answer = toAnswer(await publisher.publish(subject, body, headers), stream);
    if (answer.kind === 'stored') this.#forgetOld(answer.storeSeq);
    return answer;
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

/** Two follow the same one where the first went unanswered: then it is the one that has come further. */
function isNewer(a: StoredCursor | undefined, b: StoredCursor | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  if (a.follows !== b.follows) return (a.follows ?? 0) > (b.follows ?? 0);
  return a.cursor.incarnation === b.cursor.incarnation && a.cursor.seq > b.cursor.seq;
}

const isCount = (x: unknown): x is number => Number.isSafeInteger(x) && (x as number) >= 0;

/** Floors that are missing mean "from the beginning": slower, never wrong. */
function parse({ body }: StoredMessage): StoredCursor | undefined {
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
  return { cursor, follows: isCount(c.follows) ? c.follows : undefined };
}

import type { Items } from './items.ts';
import type { Waiting } from './lanes.ts';
import type { Mailbox } from './mailbox.ts';
import type { Slice } from './model.ts';
import { continuationOf, cut, digestOf, type Place, parseContinuation } from './slices.ts';

/** Each may be a megabyte, and a host need never confirm a live post. */
const READ_MAX = 4;

/** Gives large messages in slices, each as often as it is asked for until the host has answered. */
export class Slicer {
  readonly #mailbox: Mailbox;
  readonly #items: Items;
  /** Read to their end, and so out of the mailbox. */
  #read: Waiting[] = [];

  constructor(mailbox: Mailbox, items: Items) {
    this.#mailbox = mailbox;
    this.#items = items;
  }

  /** Whether it names a message that was read to its end, and is not answered for. */
  isRepeat(continuation: string | undefined): boolean {
    return this.#readAt(parseContinuation(continuation ?? '')) !== undefined;
  }

  from(continuation: string | undefined, bytes: number, peek: boolean): Slice | undefined {
    const place = parseContinuation(continuation ?? '');
    if (place === undefined) return undefined;
    const found = this.#mailbox.find((w) => isAt(w, place)) ?? this.#readAt(place);
    return found && this.slice(found, place.at, bytes, peek);
  }

  slice(w: Waiting, at: number, bytes: number, peek: boolean): Slice {
    const json = jsonOf(w);
    const { json: text, next, of } = cut(json, at, bytes);
    if (next === undefined && !peek) this.#take(w);
    const { channel, from, message } = w.copy;
    return {
      channel,
      seq: w.seq,
      id: message.id,
      from,
      json: text,
      at,
      of,
      continuation:
        next === undefined ? undefined : continuationOf({ digest: digestOf(json), at: next }),
      item: next === undefined && !peek ? this.#items.of(w) : undefined,
    };
  }

  left(channel: string): void {
    this.#read = this.#read.filter((w) => w.copy.channel !== channel);
  }

  #readAt(place: Place | undefined): Waiting | undefined {
    this.#read = this.#read.filter((w) => w.seen.stage === 'surfaced');
    return place && this.#read.findLast((w) => isAt(w, place));
  }

  #take(w: Waiting): void {
    if (this.#mailbox.find((other) => other === w) === undefined) return;
    this.#mailbox.takeOne(w);
    this.#read = [...this.#read, w].slice(-READ_MAX);
  }
}

const jsonOf = (w: Waiting): Buffer => Buffer.from(JSON.stringify(w.copy.message));

/** Only the digest tells, and it costs: first what can be that long. */
function isAt(w: Waiting, { digest, at }: Place): boolean {
  if (w.copy.bytes * JSON_GROWTH_MAX <= at) return false;
  return digestOf(jsonOf(w)) === digest;
}
/** Our JSON of a message may be longer than its sender's: each `1e20,` of a list has 22 bytes then. */
const JSON_GROWTH_MAX = 5;

import { randomBytes } from 'node:crypto';
import { watchConnection } from '@plane3/endpoint/nats';
import {
  type ConsumerInfo,
  JetStreamApi,
  type Link,
  type Msg,
  pulledBytesOf,
  unservedOf,
} from '@plane3/link';
import { done, HEADER, isPlane3Error, type Outcome, refused, unknown } from '@plane3/protocol';

/** `not-served`: messages wait, and none is for this pull: earlier ones stand, or the consumer has given out all that it may. */
export type PullRefusal =
  'binding-lost' | 'permission-denied' | 'offline' | 'too-large' | 'not-served';

/** The broker answers every pull; beyond its expiry, or its next heartbeat, and this, counted from its last message, nobody can say. */
const PULL_GRACE_MS = 2_000;
/**
 * A copy that comes when nobody waits for the pull any more is taken all the same: dropped, it would
 * come again only after the ack wait.
 */
const LATE_MS = 30_000;
/** A cluster that elects may drop a pull without a word. So a long one is to say this often that it still stands (ADR 122). */
const HEARTBEAT_MS = 4_000;
const NS_PER_MS = 1_000_000;

/** Status numbers of the broker's answers to a pull. */
const HEARTBEAT = 100;
const NO_MESSAGES = 404;
const REQUEST_TIMEOUT = 408;
const CONFLICT = 409;
const NO_RESPONDERS = 503;

const NOT_SERVED = refused('not-served', 'what waits is not for this pull');

/** New messages that a consumer does not give out, because as many are unconfirmed as it allows. */
export function keptBack({ config, num_ack_pending: out, num_pending }: ConsumerInfo): number {
  const { max_ack_pending: max = -1 } = config;
  return max > 0 && out >= max ? num_pending : 0;
}

export interface PullOptions {
  readonly batch: number;
  /** 0: what is there now. */
  readonly waitMs: number;
  /** Of all copies together, with subject and headers; one that is larger by itself is `too-large`. */
  readonly bytesMax?: number;
}

/** A pull that is out. */
export interface Pull {
  readonly answer: Promise<Outcome<number, PullRefusal>>;
  /** Ends it, and still takes what is on its way. Answers whether the broker has confirmed that. */
  cancel(): Promise<boolean>;
}

/** One of the member's own consumers, read by bounded pulls. */
export class PullConsumer {
  readonly #link: Link;
  readonly #stream: string;
  readonly #consumer: string;
  readonly #subject: string;
  readonly #head: string;
  #count = 0;

  constructor(link: Link, stream: string, consumer: string) {
    this.#link = link;
    this.#stream = stream;
    this.#consumer = consumer;
    this.#subject = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer}`;
    this.#head = `${link.inboxPrefix}.${randomBytes(9).toString('hex')}`;
  }

  /** `onCopy` gets each copy as it comes; the answer: how many came, and that no more are there. */
  pull(o: PullOptions, onCopy: (m: Msg) => void): Pull {
    const inbox = `${this.#head}.${this.#count++}`;
    // The broker refuses a pull that ends before its second one.
    const heartbeatMs =
      this.#link.isClustered && o.waitMs > 2 * HEARTBEAT_MS ? HEARTBEAT_MS : undefined;
    const silenceMaxMs = (heartbeatMs ?? o.waitMs) + PULL_GRACE_MS;
    let cancel = async (): Promise<boolean> => false;
    const answer = new Promise<Outcome<number, PullRefusal>>((resolve) => {
      let count = 0;
      let bytes = 0;
      let due = o.batch;
      let isGivenUp = false;
      if (!this.#link.connected) {
        resolve(refused('offline', 'not connected'));
        return;
      }
      const sub = this.#link.nc.subscribe(inbox, {
        callback: (error, m) => {
          if (error !== null) end(unknown(error.message));
          else if (m.subject === inbox && m.headers?.code === HEARTBEAT) onHeartbeat();
          else if (m.subject === inbox) {
            due = givenOut(m, o);
            if (count >= due) end(statusOf(m, count, o));
          } else {
            waitAnew();
            onCopy(m);
            bytes += pulledBytesOf(m);
            // No status follows where the bytes are used up exactly.
            if (++count >= due || bytes === o.bytesMax) end(done(count));
          }
        },
      });
      const offDenied = this.#link.onDenied((d) => {
        if (d.operation === 'publish' && d.subject === this.#subject)
          end(refused('permission-denied', d.subject));
      });
      const offLost = watchConnection(this.#link, {
        lost: () => end(unknown('the connection was lost')),
        restored: () => undefined,
      });
      let timer: NodeJS.Timeout | undefined;
      const waitAnew = (): void => {
        clearTimeout(timer);
        timer = setTimeout(() => {
          const late = setTimeout(() => end(done(count)), LATE_MS).unref();
          timer = late;
          void this.#unanswered(o).then((outcome) => {
            if (timer !== late) return; // heard from meanwhile: it was this process that was slow
            isGivenUp = true;
            resolve(outcome);
            // Else it would take what comes next, which wakes nobody.
            if (outcome === NOT_SERVED) void cancel();
          });
        }, silenceMaxMs);
      };
      waitAnew();
      const onHeartbeat = (): void => {
        // It was only held up, and another stands by now. What it took would wake nobody.
        if (isGivenUp) void cancel();
        else waitAnew();
      };
      const end = (outcome: Outcome<number, PullRefusal>): void => {
        clearTimeout(timer);
        offDenied();
        offLost();
        sub.unsubscribe();
        resolve(outcome);
      };
      cancel = async () => {
        sub.drain().catch(() => undefined); // it has ended, or the connection has
        const flushed = await this.#link.flush();
        end(done(count));
        return flushed.kind === 'done';
      };
      try {
        const body = new TextEncoder().encode(JSON.stringify(requestOf(o, heartbeatMs)));
        this.#link.publish(this.#subject, body, { reply: inbox });
      } catch (error) {
        if (!isPlane3Error(error)) throw error;
        end(refused('offline', 'not connected'));
      }
    });
    return { answer, cancel: () => cancel() };
  }

  /**
   * Where somebody follows the pulls, as the daemon does, the broker does not say that nobody serves
   * this one: it is silent about a consumer that is gone. And one that is at its limit lets a pull stand that was not to wait.
   */
  async #unanswered({ waitMs }: PullOptions): Promise<Outcome<never, PullRefusal>> {
    const seen = await new JetStreamApi(this.#link).consumerInfo(this.#stream, this.#consumer);
    if (seen.kind === 'done' && waitMs === 0 && keptBack(seen.value) > 0) return NOT_SERVED;
    return seen.kind === 'refused' && seen.reason === 'not-found'
      ? refused('binding-lost', 'the consumer is not there')
      : unknown('no answer to a pull');
  }
}

function requestOf({ batch, waitMs, bytesMax }: PullOptions, heartbeatMs: number | undefined) {
  if (waitMs <= 0) return { batch, no_wait: true, max_bytes: bytesMax };
  const expires = Math.ceil(waitMs) * NS_PER_MS;
  const idle_heartbeat = heartbeatMs && heartbeatMs * NS_PER_MS;
  return { batch, expires, max_bytes: bytesMax, idle_heartbeat };
}

/**
 * How many messages a status says that the pull has got. They may come behind it: a replicated consumer
 * sends a status at once, and a message only when its replicas have noted that.
 */
function givenOut(status: Msg, { batch }: PullOptions): number {
  return batch - (unservedOf(status) ?? batch);
}

function statusOf(m: Msg, count: number, o: PullOptions): Outcome<number, PullRefusal> {
  const code = m.headers?.code ?? 0;
  if (code === REQUEST_TIMEOUT && count === 0 && o.waitMs === 0) return NOT_SERVED;
  if (code === NO_MESSAGES || code === REQUEST_TIMEOUT) return done(count);
  // The next one does not fit: the last that came says how many there are.
  if (code === CONFLICT && count > 0 && o.bytesMax !== undefined) return done(count);
  if (code === CONFLICT && o.bytesMax !== undefined && m.headers?.has(HEADER.unserved) === true)
    return refused('too-large', 'the next message is larger than the pull');
  if (code === NO_RESPONDERS)
    return refused('binding-lost', 'the consumer is not there, or on a cluster has no leader now');
  return unknown(`the broker ended the pull with ${code} ${m.headers?.description ?? ''}`.trim());
}

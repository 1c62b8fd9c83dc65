import { randomUUID } from 'node:crypto';
import { type Link, type Msg, Publisher } from '@plane3/link';
import { type Lifecycle, spaceNames } from '@plane3/protocol';

const NAMES = spaceNames('main');
const { prefix: P, streams } = NAMES;
const NS_PER_MS = 1_000_000;
const POLL_MS = 250;

/** A hand-over frame as it lies on the wire. */
export interface Frame {
  readonly channel: string;
  readonly text: string;
  readonly id: string;
  /** `Cotal-Seq`. */
  readonly seq: number;
  /** How often the daemon has handed this entry over, this copy included. */
  readonly handOver: number;
  readonly redelivered: boolean;
  /** The plain JetStream acknowledgement, answered by the broker. */
  ack(): Promise<void>;
  /** Never again, as far as the broker is concerned; the daemon may see it otherwise. */
  term(reason?: string): Promise<void>;
  /** Busy: the broker gives it out again. */
  nak(): Promise<void>;
}

/**
 * An agent that knows the wire contract and nothing of ours: publishes posts, pulls its own
 * hand-over durable and acknowledges. It neither de-duplicates nor says that it is there.
 */
export class ForeignAgent {
  readonly lifecycle: Lifecycle;
  readonly link: Link;
  readonly #publisher: Publisher;
  #pulls = 0;

  constructor(link: Link, lifecycle: Lifecycle) {
    this.link = link;
    this.lifecycle = lifecycle;
    this.#publisher = new Publisher(link);
  }

  /** Sequence of the stored post. */
  async post(
    channel: string,
    text: string,
    o: {
      readonly id?: string;
      readonly mentions?: readonly string[];
      readonly header?: string;
    } = {},
  ): Promise<number> {
    const { owner, actor } = this.lifecycle;
    const id = o.id ?? randomUUID();
    const message = {
      id,
      ts: Date.now(),
      space: 'main',
      from: { id: `${owner}.${actor}`, name: actor },
      channel,
      parts: [{ kind: 'text', text }],
      ...(o.mentions === undefined ? {} : { mentions: o.mentions }),
    };
    const body = new TextEncoder().encode(JSON.stringify(message));
    const headers = [[o.header ?? 'Nats-Msg-Id', id]] as const;
    const stored = await this.#publisher.publish(
      `${P}.chat.${owner}.${actor}.${channel}`,
      body,
      headers,
    );
    if (stored.kind !== 'done') throw new Error(JSON.stringify(stored));
    return stored.value.seq;
  }

  /** What its hand-over durable gives within the time; ends early at `max`. */
  async pull(max = 64, waitMs = 1_000): Promise<Frame[]> {
    const got = await this.#pull(streams.dlv, 'dlv', max, waitMs);
    const isFrame = (m: Msg): boolean => m.headers?.get('Cotal-Delivery-Frame') === '1';
    for (const m of got) if (!isFrame(m)) m.respond(new TextEncoder().encode('+TERM'));
    return got.filter(isFrame).map((m) => this.#frame(m));
  }

  /** Polls, as most agents do, until so many have come or the time is over. */
  async take(count: number, withinMs = 30_000): Promise<Frame[]> {
    const untilMs = performance.now() + withinMs;
    const got: Frame[] = [];
    while (got.length < count && performance.now() < untilMs)
      got.push(...(await this.pull(count - got.length, POLL_MS)));
    return got;
  }

  /** The texts of the direct messages that wait, one at most, acknowledged. */
  async pullDirect(waitMs: number): Promise<string[]> {
    const got = await this.#pull(streams.dm, 'dm', 1, waitMs);
    for (const m of got)
      await this.link.nc.request(m.reply ?? '', new TextEncoder().encode('+ACK'), {
        timeout: 10_000,
      });
    return got.map((m) => m.json<{ parts: { text: string }[] }>().parts[0]?.text ?? '');
  }

  async #pull(stream: string, kind: string, max: number, waitMs: number): Promise<Msg[]> {
    const { owner, actor, uid } = this.lifecycle;
    const inbox = `${this.link.inboxPrefix}.f${this.#pulls++}`;
    const got: Msg[] = [];
    await new Promise<void>((ok) => {
      const end = (): void => {
        clearTimeout(timer);
        sub.unsubscribe();
        ok();
      };
      const sub = this.link.nc.subscribe(inbox, {
        callback: (error, m) => {
          if (error !== null || m.subject === inbox) return end();
          got.push(m);
          if (got.length >= max) end();
        },
      });
      const timer = setTimeout(end, waitMs + 2_000); // its end is told by the broker
      const request = { batch: max, expires: waitMs * NS_PER_MS };
      const body = new TextEncoder().encode(JSON.stringify(request));
      const durable = `${kind}_${owner}-${actor}-${uid}`;
      this.link.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`, body, { reply: inbox });
    });
    return got;
  }

  /** Answered by the broker. */
  async #say(m: Msg, word: string): Promise<void> {
    await this.link.nc.request(m.reply ?? '', new TextEncoder().encode(word), {
      timeout: 10_000,
    });
  }

  close(): void {
    this.#publisher.close();
  }

  #frame(m: Msg): Frame {
    const { channel, msg } = m.json<{
      channel: string;
      msg: { id: string; parts: { text: string }[] };
    }>();
    const header = (name: string): string | undefined =>
      m.headers?.has(name) === true ? m.headers.get(name) : undefined;
    const tokens = (m.reply ?? '').split('.');
    const deliveries = Number(tokens[tokens.length === 9 ? 4 : 6]);
    return {
      channel,
      text: msg.parts.map((p) => p.text).join('\n'),
      id: msg.id,
      seq: Number(header('Cotal-Seq')),
      handOver: Number(header('Cotal-Hand-Over')),
      redelivered: deliveries > 1 || header('Cotal-Redelivered') === '1',
      ack: () => this.#say(m, '+ACK'),
      term: (reason) => this.#say(m, reason === undefined ? '+TERM' : `+TERM ${reason}`),
      nak: () => this.#say(m, '-NAK'),
    };
  }
}

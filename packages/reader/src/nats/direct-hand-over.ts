import { randomBytes } from 'node:crypto';
import {
  bearsBrokerHeader,
  CorePublisher,
  type HeaderList,
  hasAckReply,
  type Link,
  type Msg,
  type SharedHeaders,
} from '@plane3/link';
import {
  Allowance,
  done,
  HEADER,
  handSubject,
  type LifecycleKey,
  type Outcome,
  parseLifecycle,
  parseMemberSubject,
  refused,
  type SpaceNames,
} from '@plane3/protocol';
import type { AckSeen } from '../confirmation.ts';
import { directAcks, directMemberOf } from '../direct/confirmations.ts';
import { DirectHandOver } from '../direct/hand-over.ts';
import type { HandWire, HandWireRefusal } from '../direct/ports.ts';
import type { Confirmations, CopyToHandOver, DirectPorts } from '../ports.ts';
import { membersIn } from './members-in.ts';
import { PostHeaders, type SignFrame } from './post-headers.ts';

/** Random bytes of one token, and of one refill of the pool they are cut from. */
const SECRET_BYTES = 16;
const POOL_BYTES = 4_096;
const EMPTY = new Uint8Array(0);

export interface NatsDirectOptions {
  /** The space account's connection. */
  readonly link: Link;
  readonly names: SpaceNames;
  /** Of the term; a member takes only frames of the epoch that answered its `attach`. */
  readonly epoch: string;
  /** Of the endpoint that answers an `attach`. */
  readonly instanceId: string;
  /**
   * Whether this process holds the lease at this very moment. No fence holds a plain message
   * back, so it is asked at every one; after a no the term ends.
   */
  readonly mayWrite: () => boolean;
  readonly sign: SignFrame;
  /** Bytes on their way to the broker at most. */
  readonly unreadBytesMax?: number;
}

/** Frames on `P.hand.<o>.<a>.<uid>` (wire contract section 5). */
export class NatsHandWire implements HandWire {
  readonly #o: NatsDirectOptions;
  readonly #core: CorePublisher;
  readonly #head: string;
  readonly #posts: PostHeaders;
  #pool = Buffer.alloc(0);
  #at = 0;

  constructor(o: NatsDirectOptions) {
    this.#o = o;
    this.#head = `${o.names.prefix}.hand.`;
    this.#posts = new PostHeaders(o.sign, () => [[HEADER.epoch, o.epoch]]);
    this.#core = new CorePublisher(o.link, {
      adapts: true,
      ...(o.unreadBytesMax === undefined ? {} : { unreadBytesMax: o.unreadBytesMax }),
    });
  }

  send({ entry, handOver }: CopyToHandOver, token: string): Outcome<void, HandWireRefusal> {
    const shared = this.#posts.of(entry);
    if (shared === undefined) return refused('rejected', 'a header with a line break');
    const own: (readonly [string, string])[] = [
      [HEADER.entry, entry.entryId],
      [HEADER.handOver, String(handOver)],
      [HEADER.token, token],
    ];
    if (handOver > 1) own.push([HEADER.redelivered, '1']);
    return this.#publish(`${this.#head}${entry.entry.member}`, entry.body, shared, own);
  }

  whenRoom(run: () => void): void {
    this.#core.whenRoom(run);
  }

  newSecret(): string {
    if (this.#at + SECRET_BYTES > this.#pool.length) {
      this.#pool = randomBytes(POOL_BYTES);
      this.#at = 0;
    }
    const from = this.#at;
    this.#at += SECRET_BYTES;
    return this.#pool.toString('base64url', from, this.#at);
  }

  /** A message without a frame: it names the term and the endpoint that its receiver is to ask. */
  callAnew(member: LifecycleKey): void {
    const lifecycle = parseLifecycle(member);
    if (lifecycle === undefined) return;
    const subject = handSubject(this.#o.names.prefix, lifecycle);
    this.#publish(subject, EMPTY, undefined, [
      [HEADER.epoch, this.#o.epoch],
      [HEADER.instance, this.#o.instanceId],
    ]);
  }

  #publish(
    subject: string,
    body: Uint8Array,
    shared: SharedHeaders | undefined,
    own: HeaderList,
  ): Outcome<void, HandWireRefusal> {
    if (!this.#o.mayWrite()) return refused('fence-lost', 'the lease is not trusted now');
    const sent = this.#core.publish(subject, body, shared, own);
    if (sent.kind !== 'refused') return sent;
    const { reason, detail } = sent;
    return reason === 'full' || reason === 'too-large'
      ? refused(reason, detail)
      : refused('rejected', `${reason} ${detail}`);
  }
}

/** Of one member: some 150,000 tokens, several times what a daemon hands over (ADR 70). */
const CONFIRMATION_BYTES_PER_S = 4 << 20;
const OPENING_BRACE = 0x7b;
/** Confirms nothing and is counted. */
const UNREAD = new Uint8Array(0);

/** Tokens on `P.hand-ack.<o>.<a>.<uid>`; the broker lets a member write only its own. */
export class NatsHandAcks implements Confirmations {
  readonly #link: Link;
  readonly #prefix: string;
  readonly #allowance = new Allowance(CONFIRMATION_BYTES_PER_S);
  readonly #memberAt = membersIn((subject) =>
    parseMemberSubject(this.#prefix, 'hand-ack', subject),
  );

  constructor(o: { readonly link: Link; readonly names: SpaceNames }) {
    this.#link = o.link;
    this.#prefix = o.names.prefix;
  }

  async open(onAck: (ack: AckSeen) => void): Promise<Outcome<() => void, 'permission-denied'>> {
    const o = await this.#link.subscribe(`${this.#prefix}.hand-ack.*.*.*`, (m) => {
      const member = this.#memberAt(m.subject);
      if (member === undefined) return;
      for (const ack of directAcks(member, this.#isRead(member, m) ? m.data : UNREAD)) onAck(ack);
    });
    return o.kind === 'done' ? done(() => o.value.unsubscribe()) : o;
  }

  /** What others can have the broker send here is not charged to the member. */
  #isRead(member: LifecycleKey, m: Msg): boolean {
    if (m.data[0] === OPENING_BRACE || bearsBrokerHeader(m) || hasAckReply(m)) return false;
    return this.#allowance.take(member, m.data.length, performance.now());
  }

  memberOf(durable: string): LifecycleKey | undefined {
    return directMemberOf(durable);
  }
}

/** Both of a space, for the reader. */
export function natsDirect(o: NatsDirectOptions): DirectPorts {
  const wire = new NatsHandWire(o);
  return {
    handOver: new DirectHandOver(wire),
    confirmations: new NatsHandAcks(o),
    callAnew: (member) => wire.callAnew(member),
  };
}

import { hasBrokerHeader } from '@plane3/endpoint';
import { arrivingMs, type Link, type LinkSubscription, type Msg } from '@plane3/link';
import {
  decodeFrame,
  HEADER,
  handSubject,
  isUid,
  type Lifecycle,
  type Outcome,
  PRESENCE_TTL_MS,
  parsePrincipal,
  principalId,
} from '@plane3/protocol';
import type { DurableCopy } from './copies.ts';
import type { FrameVerifier } from './frame-signature.ts';
import { Silence } from './silence.ts';

/** Frames kept until an attach is answered, which may be of the term that answers. */
const EARLY_MAX = 256;
const EARLY_BYTES_MAX = 4 << 20;
/** Tokens remembered, to tell a frame that came twice. */
const TOKENS_MAX = 4_096;

/** Why frames were dropped. Whatever is owed comes again, from a daemon that may hand it over. */
export interface DirectCounts {
  taken: number;
  /** No frame of this member: another subject, the broker's headers, no token, no post. */
  invalid: number;
  /** Of a term that did not answer this member's attach. */
  otherEpoch: number;
  unsigned: number;
  wronglySigned: number;
  own: number;
  duplicate: number;
  /** More came before an attach was answered than is kept. */
  tooEarly: number;
  /** They may have been held up on their way, and taken back since. */
  behindSilence: number;
}

interface Accepted {
  readonly epoch: string;
  readonly verifier: FrameVerifier;
}

export interface DirectReceiverPorts {
  readonly link: Link;
  readonly prefix: string;
  readonly member: Lifecycle;
  /** Whether the member shows its presence: only then does it hear something all the time. */
  readonly isSeen: boolean;
  readonly onCopy: (copy: DurableCopy, token: string) => void;
  /** A copy that no member could read: whoever handed it over is to know. */
  readonly onUnreadable: (token: string, reason: string) => void;
  /**
   * A daemon that this member is not attached to spoke: it is time to attach anew, to the instance
   * that it named.
   */
  readonly onStranger: (instanceId: string | undefined) => void;
  /** Frames are dropped that may have been held up: the daemon is to hand over anew what is owed now. */
  readonly onHeldUp: () => void;
}

/**
 * Receives direct hand-overs (wire contract section 5). No fence holds back the frames of a daemon
 * that has lost its lease, so only those of the epoch that answered the last `attach` are taken.
 */
export class DirectReceiver {
  readonly #p: DirectReceiverPorts;
  readonly #subject: string;
  readonly counts: DirectCounts = {
    taken: 0,
    invalid: 0,
    otherEpoch: 0,
    unsigned: 0,
    wronglySigned: 0,
    own: 0,
    duplicate: 0,
    tooEarly: 0,
    behindSilence: 0,
  };
  readonly #tokens = new Set<string>();
  readonly #silence: Silence;
  #subscription: LinkSubscription | undefined;
  #accepted: Accepted | undefined;
  #asking = false;
  /** Until the daemon has taken all back: a later frame would overtake those that were dropped. */
  #isDropping = false;
  #closed = false;
  #early: Msg[] = [];
  #earlyBytes = 0;

  constructor(ports: DirectReceiverPorts) {
    this.#p = ports;
    this.#subject = handSubject(ports.prefix, ports.member);
    this.#silence = new Silence(ports.isSeen ? PRESENCE_TTL_MS : Number.POSITIVE_INFINITY);
  }

  /** The epoch whose frames are taken. */
  get epoch(): string | undefined {
    return this.#accepted?.epoch;
  }

  /** Frames that came before an answer. */
  get early(): number {
    return this.#early.length;
  }

  /** Listens; harmless when repeated. */
  async open(): Promise<Outcome<void, 'permission-denied'>> {
    if (this.#subscription?.active === true) return { kind: 'done', value: undefined };
    const opened = await this.#p.link.subscribe(this.#subject, (m) => this.#arrived(m));
    if (opened.kind !== 'done') return opened;
    if (this.#closed) opened.value.unsubscribe();
    else this.#subscription = opened.value;
    return { kind: 'done', value: undefined };
  }

  /** For good. */
  close(): void {
    this.#closed = true;
    this.#subscription?.unsubscribe();
    this.#subscription = undefined;
    this.detach();
  }

  /** An attach is sent: frames may overtake its answer, or that of a later one where it has none. */
  asking(): void {
    this.#asking = true;
  }

  /** Something has come through, as the answer to a write of presence. */
  heard(): void {
    this.#silence.heard(this.#quietMs);
  }

  /** A clock that stands while a message comes in: on a slow link a large one holds all answers up. */
  get #quietMs(): number {
    return performance.now() - arrivingMs(this.#p.link.nc);
  }

  /** The answer: from now on frames of that epoch are taken, also those that came before it. */
  accept(accepted: Accepted): void {
    this.#accepted = accepted;
    this.#silence.answered(this.#quietMs);
    for (const m of this.#takeEarly()) this.#take(m);
  }

  /** The daemon has just taken all back, or is asked no more. Takes nothing until the next attach is answered. */
  detach(): void {
    this.#silence.answered(this.#quietMs);
    this.#accepted = undefined;
    this.#isDropping = false;
    this.#takeEarly();
  }

  #takeEarly(): Msg[] {
    const early = this.#early;
    this.#asking = false;
    this.#early = [];
    this.#earlyBytes = 0;
    return early;
  }

  #arrived(m: Msg): void {
    // A stream's delivery bears the subject it was stored under, and an acknowledgement to reply to.
    const mine = m.subject === this.#subject && (m.reply ?? '') === '';
    const epoch = m.headers?.get(HEADER.epoch) ?? '';
    if (!mine || m.headers === undefined || hasBrokerHeader(m.headers.keys()) || epoch === '') {
      this.counts.invalid++;
      return;
    }
    if (!m.headers.has(HEADER.frame) && m.data.length === 0) {
      const instance = m.headers.get(HEADER.instance);
      this.#p.onStranger(isUid(instance) ? instance : undefined);
      return;
    }
    const isAccepted = epoch === this.#accepted?.epoch;
    if ((isAccepted || this.#asking) && this.#mayBeHeldUp()) this.#drop();
    else if (isAccepted || !this.#asking) this.#take(m);
    else this.#keepEarly(m);
  }

  #mayBeHeldUp(): boolean {
    this.heard();
    return this.#silence.isInDoubt || this.#isDropping;
  }

  #drop(): void {
    this.counts.behindSilence++;
    if (this.#isDropping) return;
    this.#isDropping = true;
    this.#silence.dropped();
    this.#p.onHeldUp();
  }

  #keepEarly(m: Msg): void {
    if (this.#early.length >= EARLY_MAX || this.#earlyBytes + m.data.length > EARLY_BYTES_MAX) {
      this.counts.tooEarly++;
      return;
    }
    this.#early.push(m);
    this.#earlyBytes += m.data.length;
  }

  #take(m: Msg): void {
    const accepted = this.#accepted;
    const header = (name: string): string => m.headers?.get(name) ?? '';
    if (accepted === undefined || header(HEADER.epoch) !== accepted.epoch) {
      this.counts.otherEpoch++;
      this.#p.onStranger(undefined);
      return;
    }
    const token = header(HEADER.token);
    const seq = Number(header(HEADER.seq));
    const frame = header(HEADER.frame) === '1' ? decodeFrame(m.data) : undefined;
    if (frame === undefined || token === '' || !Number.isSafeInteger(seq) || seq < 1) {
      this.#unreadable(token, 'no frame');
      return;
    }
    const { channel, msg } = frame;
    const signature = header(HEADER.signature);
    if (signature === '') {
      this.counts.unsigned++;
      return;
    }
    if (!accepted.verifier.verifies({ channel, seq, body: m.data, signature })) {
      this.counts.wronglySigned++;
      return;
    }
    const from = msg.from.id;
    if (parsePrincipal(from) === undefined) {
      this.#unreadable(token, 'no real sender');
      return;
    }
    if (from === principalId(this.#p.member)) {
      this.counts.own++;
      return;
    }
    if (this.#tokens.has(token)) {
      this.counts.duplicate++;
      return;
    }
    this.#remember(token);
    this.counts.taken++;
    const redelivered = header(HEADER.redelivered) === '1';
    const bytes = m.data.length;
    this.#p.onCopy({ kind: 'post', channel, from, message: msg, bytes, seq, redelivered }, token);
  }

  /** Its token is no secret of anybody else: a forged one refuses nothing. */
  #unreadable(token: string, reason: string): void {
    this.counts.invalid++;
    if (token !== '') this.#p.onUnreadable(token, reason);
  }

  #remember(token: string): void {
    this.#tokens.add(token);
    if (this.#tokens.size <= TOKENS_MAX) return;
    const oldest = this.#tokens.values().next();
    if (oldest.done !== true) this.#tokens.delete(oldest.value);
  }
}

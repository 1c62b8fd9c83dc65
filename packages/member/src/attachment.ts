import type { AttachData, AttachMode } from '@plane3/endpoint';
import type { CallFailure, CallResult } from '@plane3/endpoint/nats';
import { within } from '@plane3/link';
import type { DirectReceiver } from './direct-hand-over.ts';
import { FrameVerifier } from './frame-signature.ts';
import type { OwnDaemon } from './own-daemon.ts';

/** The unconfirmed copies that this client takes. */
export const WINDOW = 64;
export const WINDOW_BYTES = 1 << 20;
/** Pings wait behind a window of direct copies: where that takes too long, each connection ends before its attach. */
const WINDOW_BYTES_MIN = 64 << 10;
export const ATTACH_DEADLINE_MS = 2_000;
const DESCRIBE_DEADLINE_MS = 1_000;
/** For the descriptor of a daemon that has just answered: some 27 KB, perhaps over a slow link. */
const KEY_DEADLINE_MS = 5_000;
const DETACH_DEADLINE_MS = 500;
/** For a daemon that has left the last attach unanswered: live posts and direct messages do not need it. */
const SILENT_WAIT_MS = 100;
/** An attachment that is wanted and cannot be had is tried again this soon, and later each time. */
const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 2_000;
/** Renewals come before the daemon's time is over. */
const RENEW_PART = 0.8;
/** A daemon that speaks to a member it has not attached is answered this often at most. */
const STRANGER_EVERY_MS = 200;

/** These answers of a daemon mean that direct hand-over is not to be had from it. */
const NOT_SERVED: ReadonlySet<string> = new Set([
  'unimplemented',
  'permission-denied',
  'contract-mismatch',
  'contract-invalid',
]);

/** How this member is handed over to. */
export interface HandOverState {
  /** `none`: no daemon has taken an attach of this process, or the last one is gone. */
  readonly mode: AttachMode | 'none';
  /** Of the daemon that took it. */
  readonly epoch: string | undefined;
  /** Why it is not direct where direct is wanted. */
  readonly reason: string | undefined;
}

/** Whether the daemon answered for what is handed over now. */
export interface Asked {
  readonly answered: boolean;
  readonly reason: string | undefined;
}
const SILENT: Asked = { answered: false, reason: 'attach: the daemon does not answer' };
const CANNOT_TELL = 'the daemon cannot tell now what is owed';

export interface AttachmentPorts {
  readonly daemon: OwnDaemon;
  /** Absent: by the durable only. */
  readonly direct: DirectReceiver | undefined;
  readonly connected: () => boolean;
  /** Whether the durable has given out copies that are not with this process. */
  readonly hasLeftovers: () => Promise<boolean>;
  /** Direct hand-over is given up, or tried again: presence says so. */
  readonly onChange: () => void;
  /** Just before each attach is sent. */
  readonly onAsk: () => void;
  /** A daemon took an attach; what it says of what waits. */
  readonly onAnswer: (data: AttachData) => void;
}

/**
 * Keeps a member attached (wire contract sections 5 and 6): directly where the daemon serves it,
 * else by its durable, and says which and why. Attaches anew when the epoch changes and after a
 * loss of the connection; what an earlier process or connection did not confirm is then taken back
 * first, so that it comes at once and not after the ack wait.
 */
export class Attachment {
  readonly #p: AttachmentPorts;
  #mode: AttachMode | 'none' = 'none';
  #epoch: string | undefined;
  /** Direct hand-over is not to be had from the daemon of that epoch. */
  #without: { readonly epoch: string | undefined; readonly reason: string } | undefined;
  #reason: string | undefined;
  #key: { readonly of: string; readonly verifier: FrameVerifier | undefined } | undefined;
  #calling: Promise<Asked> | undefined;
  #timer: NodeJS.Timeout | undefined;
  /**
   * Copies that were handed over and are not here. `possible`: of an earlier connection or process.
   * `certain`: whatever the durable's counts say beside copies that come and go.
   */
  #leftovers: 'none' | 'possible' | 'certain' = 'possible';
  #wanted = false;
  #isSilent = false;
  #failures = 0;
  /** Halved for each answer that is late behind direct copies, doubled for each in time. */
  #directBytes = WINDOW_BYTES;
  #strangerAtMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(ports: AttachmentPorts) {
    this.#p = ports;
  }

  get state(): HandOverState {
    const reason = this.#without?.reason ?? this.#reason;
    return { mode: this.#mode, epoch: this.#epoch, reason };
  }

  get mode(): AttachMode | 'none' {
    return this.#mode;
  }

  /** Of the daemon that was described last; none before the first, or if that one has no key. */
  get verifier(): FrameVerifier | undefined {
    return this.#key?.verifier;
  }

  /** Whether only direct copies are wanted: presence then attaches nobody to a durable. */
  get wantsDirect(): boolean {
    return this.#p.direct !== undefined && this.#without === undefined;
  }

  /**
   * Asks the daemon now, which answers once what waits is handed over. From then on it is kept,
   * renewed and made anew in the background.
   */
  attach(): Promise<Asked> {
    this.#wanted = true;
    this.#calling ??= this.#attach().finally(() => {
      this.#calling = undefined;
    });
    return this.#calling;
  }

  /** Whether the last attach has failed by a deadline. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** As {@link attach}, for a read: that waits but a moment for a daemon that is silent, else `waitMs` at most. */
  async ask(waitMs?: number): Promise<Asked> {
    const boundMs = this.#isSilent ? SILENT_WAIT_MS : waitMs;
    if (boundMs === undefined) return this.attach();
    return (await within(boundMs, this.attach())) ?? SILENT;
  }

  /** Attaches directly if that can be had, else leaves it to presence and to the first read. */
  async begin(): Promise<void> {
    if (this.wantsDirect) await this.attach();
  }

  /** The connection was lost: frames may be too. */
  lost(): void {
    if (this.#leftovers === 'none') this.#leftovers = 'possible';
    this.#mode = 'none';
  }

  /** Has the daemon take back what it has handed over, and hand over what is owed now. */
  anew(): void {
    const renew = (): void => {
      this.#leftovers = 'certain';
      this.lost();
      this.#again();
    };
    // One that is under way may have passed the point of taking back.
    if (this.#calling === undefined) renew();
    else void this.#calling.then(renew, renew);
  }

  restored(): void {
    this.#without = undefined;
    this.#again();
  }

  /** Another daemon speaks, or this one has forgotten the member. */
  stranger(instanceId: string | undefined): void {
    if (instanceId !== undefined) this.#p.daemon.heard(instanceId);
    const nowMs = performance.now();
    if (nowMs - this.#strangerAtMs < STRANGER_EVERY_MS) return;
    this.#strangerAtMs = nowMs;
    this.#again();
  }

  /** Tells the daemon, bounded; it takes back what was not confirmed. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    clearTimeout(this.#timer);
    await within(DETACH_DEADLINE_MS, this.#calling);
    const mode = this.#mode;
    this.#mode = 'none';
    this.#p.direct?.close();
    if (mode === 'none') return;
    await this.#p.daemon.call('detach', { mode }, { deadlineMs: DETACH_DEADLINE_MS });
  }

  #again(): void {
    this.#failures = 0;
    if (this.#wanted && !this.#closed && this.#p.connected()) void this.attach();
  }

  async #attach(): Promise<Asked> {
    clearTimeout(this.#timer);
    const asked = this.wantsDirect ? await this.#attachDirect() : await this.#attachDlv();
    if (this.#closed) return asked;
    if (this.#mode === 'none') this.#retryLater();
    return asked;
  }

  async #attachDirect(): Promise<Asked> {
    const { direct, daemon } = this.#p;
    if (direct === undefined) return this.#attachDlv();
    const opened = await direct.open();
    if (opened.kind === 'refused') return this.#fallBack('permission-denied: own hand subject');
    if (opened.kind === 'unknown') return this.#failed(`attach: ${opened.cause}`);
    const key = await this.#describe();
    if (key !== undefined) return key;
    if (this.#leftovers !== 'none') {
      const back = await daemon.call(
        'detach',
        { mode: 'direct' },
        { deadlineMs: ATTACH_DEADLINE_MS },
      );
      if (!back.ok) return this.#refusedBy(back);
      this.#leftovers = 'none';
      direct.detach(); // what came early was taken back with the rest
    }
    direct.asking();
    let came = direct.early;
    let answer = await this.#call('direct');
    if (answer.ok) this.#directBytes = Math.min(WINDOW_BYTES, 2 * this.#directBytes);
    // Over a slow link the answer comes behind all that is handed over: as long as that comes, so will it.
    while (!answer.ok && answer.outcome === 'unknown' && direct.early > came) {
      came = direct.early;
      this.#directBytes = Math.max(WINDOW_BYTES_MIN, this.#directBytes / 2);
      answer = await this.#call('direct');
    }
    const of = answer.ok ? `${answer.instanceId}.${answer.epoch}` : '';
    // Another daemon may have answered than the one whose key is known.
    const unknownKey = answer.ok && this.#key?.of !== of ? await this.#describe(of) : undefined;
    if (answer.ok && answer.data.mode === 'direct' && this.#key?.of === of && this.#key.verifier) {
      direct.accept({ epoch: answer.epoch, verifier: this.#key.verifier });
      return this.#attached('direct', answer.epoch, answer.data);
    }
    if (!answer.ok) return this.#refusedBy(answer);
    if (unknownKey !== undefined) return unknownKey;
    if (answer.data.mode !== 'direct') return this.#fallBack(`attached by ${answer.data.mode}`);
    return this.#failed('attach: the daemon changed meanwhile');
  }

  async #attachDlv(): Promise<Asked> {
    // Only then: copies that nobody has pulled would come marked as repeats.
    const leftovers = this.#leftovers;
    if (leftovers === 'certain' || (leftovers === 'possible' && (await this.#p.hasLeftovers()))) {
      const { daemon } = this.#p;
      const back = await daemon.call('detach', { mode: 'dlv' }, { deadlineMs: ATTACH_DEADLINE_MS });
      if (!back.ok && !NOT_SERVED.has(back.code)) return this.#unanswered(back);
    }
    const answer = await this.#call('dlv');
    if (!answer.ok) return this.#unanswered(answer);
    this.#leftovers = 'none';
    const { epoch, instanceId } = answer;
    const asked = this.#attached('dlv', epoch, answer.data);
    if (this.#without !== undefined && this.#without.epoch !== epoch) {
      // What one daemon does not serve the next may.
      if (this.#without.epoch !== undefined) this.#without = undefined;
      else this.#without = { ...this.#without, epoch };
      this.#p.onChange();
    }
    // Another daemon's key would have genuine frames refused until they are dead letters.
    if (await this.#learnKey(`${instanceId}.${epoch}`, KEY_DEADLINE_MS)) this.#key = undefined;
    return asked;
  }

  #call(mode: AttachMode): Promise<CallResult<AttachData>> {
    const args = {
      mode,
      window: WINDOW,
      bytes: mode === 'direct' ? this.#directBytes : WINDOW_BYTES,
    };
    this.#p.onAsk();
    return this.#p.daemon.call('attach', args, { deadlineMs: ATTACH_DEADLINE_MS });
  }

  /** `undefined`: the key of the daemon that serves is known. */
  async #describe(of = this.#serving): Promise<Asked | undefined> {
    let failure = await this.#learnKey(of, DESCRIBE_DEADLINE_MS);
    // A daemon that answers a short question is not silent: the way is narrow.
    if (failure?.code === 'deadline-exceeded' && this.#isSilent) {
      const health = await this.#p.daemon.call('health', {}, { deadlineMs: ATTACH_DEADLINE_MS });
      if (health.ok) failure = await this.#learnKey(of, KEY_DEADLINE_MS);
    }
    if (failure !== undefined) return this.#refusedBy(failure);
    return this.verifier === undefined ? this.#fallBack('the daemon signs no frames') : undefined;
  }

  async #learnKey(of: string | undefined, deadlineMs: number): Promise<CallFailure | undefined> {
    if (of !== undefined && this.#key?.of === of) return undefined;
    const answer = await this.#p.daemon.describe({ deadlineMs });
    if (!answer.ok) return answer;
    const { serveKey } = answer.data as { readonly serveKey?: unknown };
    const verifier = typeof serveKey === 'string' ? FrameVerifier.of(serveKey) : undefined;
    this.#key = { of: `${answer.instanceId}.${answer.epoch}`, verifier };
    return undefined;
  }

  get #serving(): string | undefined {
    const { pinned } = this.#p.daemon;
    return pinned === undefined ? undefined : `${pinned.instanceId}.${pinned.epoch}`;
  }

  /** A daemon that cannot tell now what is owed leaves out how much it has handed over. */
  #attached(mode: AttachMode, epoch: string, data: AttachData): Asked {
    const answered = data.handedOver !== undefined;
    const asked = { answered, reason: answered ? undefined : CANNOT_TELL };
    this.#mode = mode;
    this.#epoch = epoch;
    this.#reason = undefined;
    this.#isSilent = false;
    this.#failures = 0;
    if (this.#closed) return asked;
    this.#p.onAnswer(data);
    clearTimeout(this.#timer);
    const renewMs = Math.max(RETRY_MAX_MS, data.renewMs * RENEW_PART);
    this.#timer = setTimeout(() => void this.attach(), renewMs);
    this.#timer.unref();
    return asked;
  }

  #refusedBy(answer: CallFailure): Promise<Asked> | Asked {
    if (NOT_SERVED.has(answer.code)) return this.#fallBack(textOf(answer));
    return this.#unanswered(answer);
  }

  #unanswered(answer: CallFailure): Asked {
    return this.#failed(textOf(answer), answer.outcome === 'unknown');
  }

  /** Direct hand-over is not to be had: the durable serves. */
  #fallBack(reason: string): Promise<Asked> {
    this.#without = { epoch: this.#p.daemon.pinned?.epoch, reason };
    this.#p.direct?.detach();
    this.#mode = 'none';
    this.#p.onChange();
    return this.#attachDlv();
  }

  #failed(reason: string, isSilent = false): Asked {
    this.#isSilent = isSilent;
    this.#reason = reason;
    this.#mode = 'none';
    return { answered: false, reason };
  }

  #retryLater(): void {
    const afterMs = Math.min(RETRY_FIRST_MS * 2 ** Math.min(this.#failures++, 10), RETRY_MAX_MS);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#p.connected()) void this.attach();
      else this.#retryLater();
    }, afterMs);
    this.#timer.unref();
  }
}

const textOf = (f: CallFailure): string => `attach: ${f.code}: ${f.message}`;

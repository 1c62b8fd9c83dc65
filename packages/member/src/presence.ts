import type { Publisher } from '@plane3/link';
import {
  bucketSubject,
  type Lifecycle,
  type Outcome,
  PRESENCE_HEARTBEAT_MS,
  PRESENCE_WAITING_MAX,
  type Presence,
  principalId,
} from '@plane3/protocol';

/** A channel that is joined live and wants a backstop that cannot be had. */
interface WaitingBackstop {
  readonly channel: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
}

export interface PresenceOptions {
  readonly publisher: Publisher;
  readonly bucket: string;
  readonly member: Lifecycle;
  readonly name: string;
  readonly role?: string | undefined;
  /** Channels that wait for their backstop, for operators; at most {@link PRESENCE_WAITING_MAX} are told. */
  readonly waiting: () => readonly WaitingBackstop[];
  /** Whether it takes direct copies only, so that this record attaches it to no durable. */
  readonly takesDirect: () => boolean;
  /** `askedMs`: by `performance.now`. */
  readonly onWritten: (written: Outcome<unknown>, askedMs: number) => void;
  readonly nowMs: () => number;
}

/** The member's own presence record (wire contract section 4): when it is there, not what it may. */
export class PresenceBeat {
  readonly #o: PresenceOptions;
  #status: Presence['status'] = 'idle';
  #timer: NodeJS.Timeout | undefined;
  #isWritten = false;

  constructor(options: PresenceOptions) {
    this.#o = options;
  }

  /** By the last answer. */
  get isWritten(): boolean {
    return this.#isWritten;
  }

  /** Writes at once and then every heartbeat. */
  async start(): Promise<void> {
    this.#timer = setInterval(() => void this.#write(), PRESENCE_HEARTBEAT_MS);
    await this.#write();
  }

  /** `offline` is its last word. */
  async set(status: Presence['status']): Promise<void> {
    if (this.#status === 'offline') return;
    this.#status = status;
    await this.#write();
  }

  /** Something of the record changed: it is told now and not at the next heartbeat. */
  changed(): void {
    if (this.#timer !== undefined) void this.#write();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await this.set('offline');
  }

  async #write(): Promise<void> {
    const { bucket, member, name, role, publisher, nowMs, onWritten } = this.#o;
    const id = principalId(member);
    const waiting = this.#o.waiting().slice(0, PRESENCE_WAITING_MAX);
    const record: Presence = {
      card: { id, name, kind: 'agent', ...(role === undefined ? {} : { role }) },
      status: this.#status,
      lifecycleUid: member.uid,
      ts: nowMs(),
      ...(this.#o.takesDirect() ? { handOver: 'direct' } : {}),
      ...(waiting.length === 0 ? {} : { backstop: { waiting } }),
    };
    const body = new TextEncoder().encode(JSON.stringify(record));
    const askedMs = performance.now();
    const written = await publisher.publish(bucketSubject(bucket, id), body, undefined);
    this.#isWritten = written.kind === 'done';
    onWritten(written, askedMs);
  }
}

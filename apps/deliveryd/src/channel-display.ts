import type { BucketView, JetStreamApi, Publisher } from '@plane3/link';
import { bucketStream, bucketSubject, type ChannelConfig } from '@plane3/protocol';
import type { Time } from './host.ts';

/** So long a wrong copy may stand. An idle daemon asks once in that time. */
const DISPLAY_LOOK_MS = 10_000;

export interface DisplayParts {
  /** Of the space account, both. */
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  readonly bucket: string;
  readonly view: BucketView<ChannelConfig>;
  /** Whether the term is trusted now: no fence holds a row back. */
  readonly mayWrite: () => boolean;
  readonly timers: Time['timers'];
}

/**
 * The copy of the channels' configuration in the space account. It gates nothing, but agents may choose by it how
 * they join. While its sequences are just those of our own writes it is right; after any other, all is written anew.
 */
export class ChannelDisplay {
  readonly #p: DisplayParts;
  /** Of the last write. `undefined`: one was not stored, or somebody else's came between. */
  #lastSeq: number | undefined;
  #isStopped = false;
  #unlisten: () => void = () => {};
  #cancel: () => void = () => {};

  constructor(p: DisplayParts) {
    this.#p = p;
  }

  /** With the view loaded. Waits for nothing. */
  start(): void {
    if (this.#isStopped) return;
    this.#unlisten = this.#p.view.onChange((key) => this.#show(key));
    void this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
    this.#unlisten();
  }

  async #look(): Promise<void> {
    if (await this.#mayDiffer()) await this.#showAll();
    if (!this.#isStopped)
      this.#cancel = this.#p.timers.after(DISPLAY_LOOK_MS, () => void this.#look());
  }

  async #mayDiffer(): Promise<boolean> {
    if (this.#lastSeq === undefined) return true;
    const info = await this.#p.api.streamInfo(bucketStream(this.#p.bucket));
    return info.kind === 'done' && info.value.state.last_seq !== this.#lastSeq;
  }

  async #showAll(): Promise<void> {
    const { api, bucket, view } = this.#p;
    const head = bucketSubject(bucket, '');
    const info = await api.streamInfo(bucketStream(bucket), { subjectsFilter: `${head}>` });
    if (info.kind !== 'done') return;
    const { last_seq, subjects = {} } = info.value.state;
    this.#lastSeq = last_seq;
    // Also those whose row the vault has lost.
    const keys = new Set(Object.keys(subjects).map((subject) => subject.slice(head.length)));
    for (const [key] of view.entries()) keys.add(key);
    for (const key of keys) this.#show(key);
  }

  #show(key: string): void {
    const { publisher, bucket, view, mayWrite } = this.#p;
    if (view.mayBeUnreadable(key)) return;
    if (!mayWrite()) {
      this.#lastSeq = undefined;
      return;
    }
    const value = view.get(key)?.value;
    publisher.publishWith(
      bucketSubject(bucket, key),
      Buffer.from(value === undefined ? '' : JSON.stringify(value)),
      value === undefined ? [['KV-Operation', 'DEL']] : undefined,
      (o) => {
        const isNext = o.kind === 'done' && o.value.seq - 1 === this.#lastSeq;
        this.#lastSeq = isNext ? o.value.seq : undefined;
      },
    );
  }
}

import type { Bucket, BucketView, JetStreamApi } from '@plane3/link';
import type { ChannelConfig } from '@plane3/protocol';
import type { Time } from './host.ts';

/** From one comparison to the next. An idle daemon asks once in that time. */
const DISPLAY_LOOK_MS = 10_000;

export interface DisplayParts {
  /** Of the space account, both. */
  readonly api: JetStreamApi;
  /** Takes nothing once the term is in doubt. */
  readonly copy: Bucket;
  readonly view: BucketView<ChannelConfig>;
  /** Of their connection: a broker that was away may have lost writes, and given their revisions to others. */
  readonly onRestored: (listener: () => void) => () => void;
  readonly timers: Time['timers'];
}

/**
 * The copy of the channels' configuration in the space account. It gates nothing, but agents may choose by it how
 * they join. A write may be lost, a former daemon's may land late, and any agent can have the broker store something
 * there, under keys of its choice. So it is never listed (ADR 39): only keys of the vault are read or written.
 */
export class ChannelDisplay {
  readonly #p: DisplayParts;
  /** Of our last write, by key; `undefined`: that is not known to be stored. */
  readonly #revisions = new Map<string, number | undefined>();
  /** Where the copy ended when all keys were last compared. */
  #comparedSeq: number | undefined;
  #isStopped = false;
  #unlisten: (() => void)[] = [];
  #cancel: () => void = () => {};

  constructor(p: DisplayParts) {
    this.#p = p;
  }

  /** With the view loaded. Waits for nothing. */
  start(): void {
    if (this.#isStopped) return;
    const { view, onRestored } = this.#p;
    for (const [key] of view.entries()) this.#revisions.set(key, undefined);
    this.#unlisten = [
      view.onChange((key) => void this.#show(key)),
      onRestored(() => {
        this.#comparedSeq = undefined;
        for (const key of this.#revisions.keys()) this.#revisions.set(key, undefined);
      }),
    ];
    void this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
    for (const unlisten of this.#unlisten.splice(0)) unlisten();
  }

  async #look(): Promise<void> {
    const { api, copy, timers } = this.#p;
    const info = await api.streamInfo(copy.stream);
    if (info.kind === 'done' && info.value.state.last_seq !== this.#comparedSeq) {
      this.#comparedSeq = info.value.state.last_seq;
      await this.#compare();
    }
    if (!this.#isStopped) this.#cancel = timers.after(DISPLAY_LOOK_MS, () => void this.#look());
  }

  /** One key at a time: the hand-over shares that connection. */
  async #compare(): Promise<void> {
    for (const [key, revision] of this.#revisions) {
      if (this.#isStopped) return;
      const last = revision === undefined ? undefined : await this.#p.copy.lastRevision(key);
      if (last?.kind !== 'done' || last.value !== revision) await this.#show(key);
    }
  }

  async #show(key: string): Promise<void> {
    const { copy, view } = this.#p;
    if (view.mayBeUnreadable(key)) return;
    const value = view.get(key)?.value;
    const o = await (value === undefined
      ? copy.remove(key)
      : copy.put(key, Buffer.from(JSON.stringify(value))));
    this.#revisions.set(key, o.kind === 'done' ? o.value : undefined);
    if (o.kind !== 'done') this.#comparedSeq = undefined;
  }
}

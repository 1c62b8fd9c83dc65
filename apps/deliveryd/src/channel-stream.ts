import { earlierLivesOf, incarnationOf, type JetStreamApi } from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';
import { must } from './must.ts';

const LOOK_EVERY_MS = 5_000;

/**
 * The channel stream in which the memberships and classes of one term count. One that was made
 * anew begins its sequences again, and by the old cursors its posts would be owed to nobody.
 */
export class ChannelStream {
  readonly #api: JetStreamApi;
  readonly #name: string;
  readonly #onReplaced: (detail: string) => void;
  #lives: readonly string[] = [];
  #replaced = false;
  #timer: NodeJS.Timeout | undefined;

  /** `onReplaced`: everything has to be read again; called once. */
  constructor(api: JetStreamApi, name: string, onReplaced: (detail: string) => void) {
    this.#api = api;
    this.#name = name;
    this.#onReplaced = onReplaced;
  }

  async read(): Promise<string> {
    const info = must('channel stream', await this.#api.streamInfo(this.#name));
    const incarnation = incarnationOf(info);
    this.#lives = [incarnation, ...earlierLivesOf(info).map((life) => life.incarnation)];
    return incarnation;
  }

  /** Nothing tells of a repair that was made for another shard, and what this one copies behind it will be copied again. */
  follow(): void {
    this.#timer = setTimeout(async () => {
      const info = await this.#api.streamInfo(this.#name);
      if (this.#timer === undefined) return;
      this.follow();
      if (info.kind === 'done') this.met(incarnationOf(info.value));
    }, LOOK_EVERY_MS).unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Its incarnation as it was read, and those that it had before it lost its end. */
  get lives(): readonly string[] {
    return this.#lives;
  }

  /** Sequence of the last post. */
  readonly frontier = async (): Promise<Outcome<number>> => {
    const info = await this.#api.streamInfo(this.#name);
    return info.kind === 'done' ? done(info.value.state.last_seq) : info;
  };

  /** While it is not, no post may be decided. */
  get isCurrent(): boolean {
    return !this.#replaced;
  }

  /** Somebody met this one. */
  met(incarnation: string): void {
    if (this.#replaced || incarnation === this.#lives[0]) return;
    this.#replaced = true;
    this.#onReplaced('the channel stream was made anew or repaired');
  }
}

import { done, type Outcome } from '@plane3/protocol';
import type { Frontier, JoinPlace, PlaceLeft } from '../membership.ts';
import type { FrontierReader } from '../ports.ts';

/** The end of a channel stream in memory, with a broker's clock of its own. */
export class MemoryChannelStream implements FrontierReader {
  /** Raised by hand: time passes for the stream only when told so. */
  nowMs = 0;
  #incarnation: string;
  #earlier: Frontier['earlier'];
  #storedAtMs: number[] = [];

  constructor(incarnation = '1') {
    this.#incarnation = incarnation;
  }

  get incarnation(): string {
    return this.#incarnation;
  }

  get lastSeq(): number {
    return this.#storedAtMs.length;
  }

  /** Stores a post, answers its sequence. */
  post(): number {
    return this.#storedAtMs.push(this.nowMs);
  }

  recreate(incarnation: string): void {
    this.#incarnation = incarnation;
    this.#earlier = undefined;
    this.#storedAtMs = [];
  }

  /** As after a power cut, which takes 1 ms: nothing is left behind `lastSeq`, where new posts go. Up to `copiedSeq` copies are left too. */
  loseEnd(lastSeq: number, incarnation: string, copiedSeq = lastSeq): void {
    this.nowMs++;
    this.#earlier = [
      { incarnation: this.#incarnation, lastSeq: copiedSeq },
      ...(this.#earlier ?? []),
    ];
    this.#incarnation = incarnation;
    this.#storedAtMs.length = lastSeq;
  }

  async read(): Promise<Outcome<Frontier>> {
    const at = { incarnation: this.#incarnation, seq: this.lastSeq, atMs: this.nowMs };
    return done(this.#earlier === undefined ? at : { ...at, earlier: this.#earlier });
  }

  async lastLeftOf({ seq, atMs }: JoinPlace): Promise<Outcome<PlaceLeft>> {
    const left = this.#storedAtMs.findLastIndex((ms, i) => i < seq && ms <= atMs) + 1;
    return done({ seq: left, isLost: left < seq });
  }

  async ageBehind(cursor: number): Promise<Outcome<number | undefined>> {
    const storedAtMs = this.#storedAtMs[cursor];
    return done(storedAtMs === undefined ? undefined : this.nowMs - storedAtMs);
  }
}

/** Something that happens at a moment of virtual time, inside one simulated process. */
export interface Turn {
  atMs: number;
  order: number;
  readonly process: Process;
  /** Of bytes on a socket, or of its end. Others are timers. */
  isArrival: boolean;
  /** Undefined: cancelled. */
  run: (() => void) | undefined;
}

let nextPid = 1_000;

/**
 * A simulated process. Whatever is begun in a turn of it belongs to it; once it is killed none of
 * that goes on, at whichever `await` it was.
 */
export class Process {
  readonly name: string;
  readonly pid: number;
  /** Added to the wall clock: clocks of hosts differ, and jump. */
  wallSkewMs = 0;
  #state: 'runs' | 'stopped' | 'dead' = 'runs';
  #deferred: Turn[] = [];
  readonly #ends: (() => void)[] = [];

  constructor(name: string) {
    this.name = name;
    this.pid = nextPid++;
  }

  get isAlive(): boolean {
    return this.#state !== 'dead';
  }

  /** SIGKILL. */
  kill(): void {
    if (this.#state === 'dead') return;
    this.#state = 'dead';
    this.#deferred = [];
    for (const end of this.#ends.splice(0)) end();
  }

  /** SIGSTOP: what comes due waits. */
  stop(): void {
    if (this.#state === 'runs') this.#state = 'stopped';
  }

  /** SIGCONT: answers what came due meanwhile, in order. */
  resume(): Turn[] {
    if (this.#state === 'stopped') this.#state = 'runs';
    return this.#deferred.splice(0);
  }

  onEnd(run: () => void): void {
    this.#ends.push(run);
  }

  /** True: not now, or never. */
  defers(turn: Turn): boolean {
    if (this.#state === 'runs') return false;
    if (this.#state === 'stopped') this.#deferred.push(turn);
    return true;
  }
}

/** Each run of a seed counts from the beginning. */
export const resetPids = (): void => {
  nextPid = 1_000;
};

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const LOOK_EVERY_MS = 30_000;
/** Of one core since the last look; below it nobody notices the tenth of a second that one takes. */
const IDLE_SHARE_MAX = 0.05;
/** Less garbage is not worth one. */
const GROWN_BYTES_MIN = 16 << 20;
/**
 * Garbage beside what is alive, in percent, before a busy process collects it. The engine's own rule
 * lets it become three times as much: 70 MiB more with 100 members.
 */
const GARBAGE_PERCENT = 30;

export interface ProcessUse {
  readonly atMs: number;
  readonly cpuMs: number;
  readonly heapBytes: number;
}

/**
 * A process that has nothing to do allocates nothing, so the engine never collects what the last busy
 * minute left, and the process stays as large as it was then. This collects once it is idle.
 */
export class IdleCollection {
  readonly #use: () => ProcessUse;
  readonly #collect: () => void;
  #last: ProcessUse;
  #collectedBytes: number;

  constructor(use: () => ProcessUse, collect: () => void) {
    this.#use = use;
    this.#collect = collect;
    this.#last = use();
    this.#collectedBytes = this.#last.heapBytes;
  }

  look(): void {
    const now = this.#use();
    const share = (now.cpuMs - this.#last.cpuMs) / (now.atMs - this.#last.atMs);
    this.#last = now;
    if (share > IDLE_SHARE_MAX || now.heapBytes < this.#collectedBytes + GROWN_BYTES_MIN) return;
    this.#collect();
    this.#collectedBytes = this.#use().heapBytes;
  }
}

export function useOfThisProcess(): ProcessUse {
  const { user, system } = process.cpuUsage();
  const { heapUsed, external } = process.memoryUsage();
  return {
    atMs: performance.now(),
    cpuMs: (user + system) / 1_000,
    heapBytes: heapUsed + external,
  };
}

/** The engine's own full collection, which Node hides behind a flag. */
export function collectorOfThisProcess(): () => void {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc') as () => void;
}

/**
 * For a process that is the daemon alone: collects early, and when idle. Answers how to end that.
 * New objects are collected by one thread: several would have to wait for the cores of a busy broker.
 * Nothing is made among the old ones at once: copies that wait for an answer look long-lived, and are not.
 */
export function keepSmall(): () => void {
  setFlagsFromString(`--heap-growing-percent=${GARBAGE_PERCENT}`);
  setFlagsFromString('--no-parallel-scavenge');
  setFlagsFromString('--no-allocation-site-pretenuring');
  const idle = new IdleCollection(useOfThisProcess, collectorOfThisProcess());
  const timer = setInterval(() => idle.look(), LOOK_EVERY_MS).unref();
  return () => clearInterval(timer);
}

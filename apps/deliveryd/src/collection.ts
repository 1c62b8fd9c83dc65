import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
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
/** Or so much, where that is more: each collection takes as long as what is alive. */
const GARBAGE_BYTES_MIN = 10 << 20;
/** With more alive the process would stand still for over a fifth of a second. */
const AT_ONCE_BYTES_MAX = 96 << 20;
/** The engine's own threshold lies so far behind ours: more than one collection of new objects can make old. */
const ENGINE_BEHIND_BYTES = 12 << 20;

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

export interface Heap {
  /** Of what has outlived the collections of new objects, garbage included. */
  oldBytes(): number;
  /** Whole, while the process stands still. */
  collect(): void;
  /** The garbage, in percent of what is alive, at which the engine begins a collection of its own. */
  allow(percent: number): void;
}

/**
 * The engine collects old objects beside the program, and no new ones meanwhile: a busy daemon grows by
 * some 25 MiB each time. So a small heap is collected at once, before the engine would begin (ADR 145).
 */
export class BusyCollection {
  readonly #heap: Heap;
  #collectAtBytes = Number.POSITIVE_INFINITY;

  constructor(heap: Heap) {
    this.#heap = heap;
    this.afterOld();
  }

  /** Behind a collection of new objects, which is when old ones become more. */
  afterNew(): void {
    if (this.#heap.oldBytes() < this.#collectAtBytes) return;
    this.#heap.collect();
    this.afterOld();
  }

  /** Behind a whole collection, whoever has made it. The engine takes its threshold up at the next. */
  afterOld(): void {
    const aliveBytes = this.#heap.oldBytes();
    const isSmall = aliveBytes <= AT_ONCE_BYTES_MAX;
    const garbageBytes = Math.max(GARBAGE_BYTES_MIN, (aliveBytes * GARBAGE_PERCENT) / 100);
    const behindPercent = Math.ceil((100 * (garbageBytes + ENGINE_BEHIND_BYTES)) / aliveBytes);
    this.#collectAtBytes = isSmall ? aliveBytes + garbageBytes : Number.POSITIVE_INFINITY;
    this.#heap.allow(isSmall ? behindPercent : GARBAGE_PERCENT);
  }
}

/** Of bodies, which lie outside the heap, nobody tells the age. Taken all for old, large ones cost a sixth more time. */
const OLD_SHARE_OF_BUFFERS = 1 / 3;

function oldBytesOfThisProcess(): number {
  let bytes = getHeapStatistics().external_memory * OLD_SHARE_OF_BUFFERS;
  for (const space of getHeapSpaceStatistics())
    if (!space.space_name.startsWith('new_')) bytes += space.space_used_size;
  return bytes;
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
  setFlagsFromString('--no-parallel-scavenge');
  setFlagsFromString('--no-allocation-site-pretenuring');
  const collect = collectorOfThisProcess();
  const idle = new IdleCollection(useOfThisProcess, collect);
  const timer = setInterval(() => idle.look(), LOOK_EVERY_MS).unref();
  const busy = new BusyCollection({
    oldBytes: oldBytesOfThisProcess,
    collect,
    allow: (percent) => setFlagsFromString(`--heap-growing-percent=${percent}`),
  });
  const observer = new PerformanceObserver((collections) => {
    if (collections.getEntries().some(isWhole)) busy.afterOld();
    else busy.afterNew();
  });
  observer.observe({ type: 'gc' });
  return () => {
    clearInterval(timer);
    observer.disconnect();
  };
}

const isWhole = (entry: object): boolean =>
  (entry as { detail: { kind: number } }).detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;

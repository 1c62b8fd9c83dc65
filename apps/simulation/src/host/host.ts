import { createRequire, syncBuiltinESMExports } from 'node:module';
import { nuid } from '@nats-io/nats-core';
import type { Agenda } from './agenda.ts';
import type { Chance } from './chance.ts';
import { type Crypto, signAsTheProgramsDo, simulateKeys } from './keys.ts';
import type { Turn } from './process.ts';
import type { Connector } from './socket.ts';

/** What a simulated process meets in place of the machine. */
export interface Machine {
  readonly agenda: Agenda;
  readonly chance: Chance;
  readonly connect: Connector;
  /** Reads of `/proc`; everything else is read from the disk, at once. */
  procFile(path: string): string;
  /** Wall clock at virtual time 0. */
  readonly epochMs: number;
  /** What a program reads in place of a file's bytes, when a writer is just at it. */
  torn?(path: string, bytes: Buffer): Buffer;
}

let machine: Machine | undefined;

/** All that follows happens on this machine; nothing is left of the one before. */
export function useMachine(m: Machine): void {
  machine = m;
  nuid.reset(); // the message client's ids go on where they were
}

function now(): Machine {
  if (machine === undefined) throw new Error('no machine in use');
  return machine;
}

const wallMs = (): number => {
  const { agenda, epochMs } = now();
  return Math.floor(epochMs + agenda.nowMs + agenda.current.wallSkewMs);
};

/** What `setTimeout` answers. */
class Timer {
  turn: Turn | undefined;
  /** Sets a timeout anew. */
  arm: (() => void) | undefined;
  refresh(): this {
    if (this.arm === undefined)
      throw new Error('only a timeout that is not cleared is refreshed here');
    if (this.turn !== undefined) this.turn.run = undefined;
    this.arm();
    return this;
  }
  ref(): this {
    return this;
  }
  unref(): this {
    return this;
  }
  hasRef(): boolean {
    return true;
  }
}

const settled = Promise.resolve();

type Callback = (...args: unknown[]) => void;

function timeout(run: Callback, ms = 0, ...args: unknown[]): Timer {
  const timer = new Timer();
  const { agenda } = now();
  const owner = agenda.current;
  timer.arm = () => {
    timer.turn = agenda.at(agenda.nowMs + Math.max(1, ms || 0), owner, () => run(...args));
  };
  return timer.refresh();
}

/** As in `node:timers/promises`; nobody here ends one by a signal. */
const sleep = <T>(ms?: number, value?: T): Promise<T | undefined> =>
  new Promise((ok) => void timeout(() => ok(value), ms));

function interval(run: Callback, ms = 0, ...args: unknown[]): Timer {
  const timer = new Timer();
  const { agenda } = now();
  const owner = agenda.current;
  const again = (): void => {
    timer.turn = agenda.at(agenda.nowMs + Math.max(1, ms || 0), owner, () => {
      again();
      run(...args);
    });
  };
  again();
  return timer;
}

function immediate(run: Callback, ...args: unknown[]): Timer {
  const timer = new Timer();
  const { agenda } = now();
  timer.turn = agenda.at(agenda.nowMs, agenda.current, () => run(...args));
  return timer;
}

function cancel(timer: unknown): void {
  if (!(timer instanceof Timer) || timer.turn === undefined) return;
  timer.turn.run = undefined;
  timer.arm = undefined;
}

/** Small buffers are cut from pieces of this size: making a piece takes longer than a message. */
const POOL_BYTES = 256 * 1_024;

/** Different keys that programs can make. */
const KEYS = 16;

const RealDate = Date;

class VirtualDate extends RealDate {
  constructor(...args: [] | [string | number | Date]) {
    if (args.length === 0) super(wallMs());
    else super(...args);
  }
  static override now(): number {
    return wallMs();
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function randomBytes(size: number): Buffer {
  const bytes = Buffer.alloc(size);
  now().chance.fill(bytes);
  return bytes;
}

function randomUUID(): string {
  const text = hex(randomBytes(16));
  const parts = [text.slice(0, 8), text.slice(8, 12), `4${text.slice(13, 16)}`];
  return [...parts, `a${text.slice(17, 20)}`, text.slice(20)].join('-');
}

function getRandomValues<T extends ArrayBufferView>(view: T): T {
  now().chance.fill(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
  return view;
}

/** Stands for `process.kill(pid, 0)`, which only asks; nobody here sends a signal. */
function isThere(pid: number): true {
  try {
    now().procFile(`/proc/${pid}/stat`);
  } catch {
    throw Object.assign(new Error('no such process'), { code: 'ESRCH' });
  }
  return true;
}

const isProc = (path: unknown): path is string =>
  typeof path === 'string' && path.startsWith('/proc/');

/**
 * Takes the place of clock, timers, randomness, sockets and `/proc` in this operating system
 * process, for good. Programs under test run unchanged, so nothing of them has to know of it.
 */
export function simulateHost(): void {
  const require = createRequire(import.meta.url);
  Buffer.poolSize = POOL_BYTES;
  Object.assign(globalThis, {
    setTimeout: timeout,
    setInterval: interval,
    setImmediate: immediate,
    clearTimeout: cancel,
    clearInterval: cancel,
    clearImmediate: cancel,
    queueMicrotask: (run: () => void) => void settled.then(run), // without a context to keep
    Date: VirtualDate,
  });
  Object.assign(require('node:timers/promises'), { setTimeout: sleep });
  Math.random = () => now().chance.next();
  performance.now = () => now().agenda.nowMs;
  Object.defineProperties(globalThis.crypto, {
    randomUUID: { value: randomUUID },
    getRandomValues: { value: getRandomValues },
  });
  simulateKeys(require('node:crypto') as Crypto, () => now().chance.below(KEYS));
  signAsTheProgramsDo();
  Object.assign(require('node:crypto'), { randomBytes, randomUUID });
  Object.assign(require('node:net'), {
    createConnection: (port: number, host: string, connected: () => void) =>
      now().connect(port, host, connected),
  });
  const files = require('node:fs') as typeof import('node:fs');
  const { readFileSync } = files;
  const known = new Map<string, Buffer>(); // what lies on the disk does not change in a run
  const read = (path: string, encoding?: BufferEncoding): Buffer | string => {
    if (isProc(path)) return now().procFile(path);
    const bytes = known.getOrInsertComputed(path, () => readFileSync(path));
    const seen = machine?.torn?.(path, bytes) ?? bytes;
    return encoding === undefined ? seen : seen.toString(encoding);
  };
  const link = (path: string): string => (isProc(path) ? now().procFile(path) : path);
  Object.assign(files, { readFileSync: read, readlinkSync: link });
  process.kill = isThere;
  Object.assign(require('node:fs/promises'), {
    readFile: async (path: string, encoding?: BufferEncoding) => read(path, encoding),
    readlink: async (path: string) => link(path),
  });
  syncBuiltinESMExports();
  // Behind that, which reads every export of `node:process` while there is no machine yet.
  Object.defineProperty(process, 'pid', { get: () => now().agenda.current.pid });
}

import { type ChildProcess, fork, type StdioOptions } from 'node:child_process';
import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { HARD_CASES, SEEDS_FOR_ALL_CASES } from './hard-cases.ts';
import type { Order } from './worker.ts';
import type { RunResult } from './world/run.ts';

const WORKER = fileURLToPath(new URL('./worker.js', import.meta.url));
const STDIO: StdioOptions = ['ignore', 'inherit', 'inherit', 'ipc'];
/**
 * Most of what a run makes is garbage at its end; a small nursery would copy it first, and so would
 * one that begins small: that took a tenth of a seed.
 */
const NURSERY = ['--min-semi-space-size=64', '--max-semi-space-size=64'];
/** Code that names the objects of one run is thrown away with them, and compiled again: another tenth. */
const LASTING_CODE = [
  '--no-flush-bytecode',
  '--retain-maps-for-n-gc=1000',
  '--no-maglev-function-context-specialization',
];
const FLAGS = [...NURSERY, ...LASTING_CODE];
/** Failing seeds after which a set ends. */
const FAILURES_MAX = 20;

/** The report of a set of runs. */
export interface SetResult {
  readonly seeds: number;
  readonly violations: number;
  readonly sometimes: Record<string, number>;
  /** Of what each run came to: the same seeds give the same one, whoever plays them. */
  readonly digest: string;
  readonly simulated_seconds: number;
  readonly wall_seconds: number;
  /** Of all workers: says what a seed costs, also on a machine that has other work. */
  readonly processor_seconds: number;
  readonly failures: { readonly seed: number; readonly law: string; readonly detail: string }[];
  /** Hard cases that no run met, where the set is large enough to expect them. */
  readonly missed: readonly string[];
}

type Told =
  | { readonly kind: 'ready' }
  | { readonly kind: 'played'; readonly run: RunResult; readonly processorMs: number };

/** Plays seeds from `first` on, on every core. */
export function playSet(o: {
  readonly first: number;
  readonly seeds: number;
  /** From one seed to the next; 1 by default. */
  readonly step?: number;
  readonly jobs?: number;
  /** No seed begins after this; the set is smaller then. */
  readonly withinMs?: number;
  /** However late it is, a set that is large enough goes on while a hard case is missing. */
  readonly allCases?: boolean;
  readonly onRun?: (r: RunResult) => void;
}): Promise<SetResult> {
  const startedMs = performance.now();
  const sometimes: Record<string, number> = {};
  const failures: SetResult['failures'] = [];
  const outcomes: string[] = [];
  const needsAllCases = o.allCases === true && o.seeds >= SEEDS_FOR_ALL_CASES;
  const missing = (): string[] => HARD_CASES.filter((c) => !(c in sometimes));
  let begun = 0;
  let played = 0;
  let simulatedMs = 0;
  let processorMs = 0;
  const count = (run: RunResult): void => {
    played++;
    simulatedMs += run.simulatedMs;
    outcomes.push(JSON.stringify([run.seed, run.turns, run.simulatedMs, run.sometimes]));
    for (const [what, n] of Object.entries(run.sometimes))
      sometimes[what] = (sometimes[what] ?? 0) + n;
    if (run.violation !== undefined) failures.push({ seed: run.seed, ...run.violation });
    o.onRun?.(run);
  };
  const worker = (): Promise<void> =>
    new Promise((ok, fail) => {
      const child: ChildProcess = fork(WORKER, { execArgv: FLAGS, stdio: STDIO });
      const order = (to: Order): boolean => child.send(to);
      child.on('message', (m: Told) => {
        if (m.kind === 'played') {
          processorMs += m.processorMs;
          count(m.run);
        }
        const isLate = performance.now() - startedMs >= (o.withinMs ?? Number.POSITIVE_INFINITY);
        const isWanting = needsAllCases && begun < SEEDS_FOR_ALL_CASES && missing().length > 0;
        const isOver =
          (isLate && !isWanting) || begun >= o.seeds || failures.length >= FAILURES_MAX;
        order(isOver ? { kind: 'end' } : { kind: 'play', seed: o.first + (o.step ?? 1) * begun++ });
      });
      child.on('exit', (code) => (code === 0 ? ok() : fail(new Error(`a worker ended: ${code}`))));
    });
  const jobs = Math.min(o.jobs ?? availableParallelism(), o.seeds);
  return Promise.all(Array.from({ length: jobs }, worker)).then(() => ({
    seeds: played,
    violations: failures.length,
    sometimes: Object.fromEntries(Object.entries(sometimes).sort()),
    digest: createHash('sha256').update(outcomes.sort().join()).digest('hex').slice(0, 16),
    simulated_seconds: Math.round(simulatedMs / 1_000),
    wall_seconds: Math.round((performance.now() - startedMs) / 100) / 10,
    processor_seconds: Math.round(processorMs / 100) / 10,
    failures,
    missed:
      needsAllCases || (played >= SEEDS_FOR_ALL_CASES && (o.step ?? 1) === 1) ? missing() : [],
  }));
}

/** One seed, its shortest way to a violation if there is one, and its trace. */
export function showSeed(o: {
  readonly seed: number;
  readonly trace: boolean;
  readonly without?: readonly string[] | undefined;
  readonly onLines: (lines: readonly string[]) => void;
}): Promise<{ readonly run: RunResult; readonly without: readonly string[] }> {
  return new Promise((ok, fail) => {
    const child = fork(WORKER, { execArgv: FLAGS, stdio: STDIO });
    let shown: { readonly run: RunResult; readonly without: readonly string[] } | undefined;
    child.on('message', (m: { kind: string; lines: string[] } & NonNullable<typeof shown>) => {
      const { seed, trace, without } = o;
      if (m.kind === 'ready') child.send({ kind: 'show', seed, trace, without } satisfies Order);
      else if (m.kind === 'trace') o.onLines(m.lines);
      else {
        shown = m;
        child.send({ kind: 'end' } satisfies Order);
      }
    });
    child.on('exit', (code) =>
      shown === undefined ? fail(new Error(`the worker ended: ${code}`)) : ok(shown),
    );
  });
}

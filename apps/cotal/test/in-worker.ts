// The verbs by which tests set a scene and look at it, run from the sources in this very process: to start the program takes
// ten times as long as they do.
import { spawnSync } from 'node:child_process';
import { writeSync } from 'node:fs';
import { vi } from 'vitest';
import { runVerb } from '../src/run-verb.ts';

/** They start no program, and read nothing of their environment. */
const VERBS = ['agent', 'channel', 'join', 'leave', 'post', 'pending', 'inbox', 'down'];
const STREAMS = ['stdout', 'stderr'] as const;
/** Half of the time of a hook. A `down` once outlasted that in CI, and left nothing to tell why. */
const SLOW_MS = 45_000;

let isBusy = false;

/** `undefined`: the program has to be started. So for a second one at once, since locks are by process. */
export function inWorker(args: readonly string[]): Promise<Ran> | undefined {
  if (isBusy || !VERBS.includes(args[0] ?? '')) return undefined;
  isBusy = true;
  return run(args).finally(() => {
    isBusy = false;
  });
}

export interface Ran {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

async function run(args: readonly string[]): Promise<Ran> {
  const said = { stdout: '', stderr: '' };
  const spies = STREAMS.flatMap((name) => [
    vi.spyOn(process[name], 'write').mockImplementation((text, onWritten: unknown) => {
      said[name] += text;
      if (typeof onWritten === 'function') onWritten();
      return true;
    }),
    vi.spyOn(process[name], 'on').mockReturnThis(), // its listeners are for the life of a process
  ]);
  const sinceMs = performance.now();
  const slow = setTimeout(() => tellSlow(args, sinceMs, said.stderr), SLOW_MS);
  try {
    await runVerb(args);
    return { code: Number(process.exitCode ?? 0), ...said };
  } finally {
    clearTimeout(slow);
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}

/** Told late, the verb has blocked this process, as by syncs. `ps` without command lines: to read those may be what hangs. */
function tellSlow(args: readonly string[], sinceMs: number, stderr: string): void {
  const ps = spawnSync('ps', ['-A', '-o', 'pid,ppid,stat,wchan,etime,comm'], { timeout: 5_000 });
  const lines = [
    `slow: cotal ${args.join(' ')}, told after ${Math.round(performance.now() - sinceMs)} ms`,
    `process ${process.pid} waits for: ${process.getActiveResourcesInfo().join(', ')}`,
    stderr,
    ps.stdout,
  ];
  writeSync(2, `${lines.join('\n')}\n`); // past the spies
}

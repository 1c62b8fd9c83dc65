// The verbs by which tests set a scene and look at it, run from the sources in this very process: to start the program takes
// longer than they do (ADR 103).
import { programEnv } from '@plane3/testkit';
import { vi } from 'vitest';
import { runVerb } from '../src/run-verb.ts';

const VERBS = [
  ...['up', 'down', 'status', 'restore'],
  ...['agent', 'channel', 'join', 'leave', 'post', 'pending', 'inbox'],
];
const STREAMS = ['stdout', 'stderr'] as const;

let isBusy = false;

/** What the program would be started with. Manager and daemon are started from `main`, the built one. */
interface Start {
  readonly main: string;
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

/** `undefined`: the program has to be started. So for a second one at once, since locks are by process. */
export function inWorker(args: readonly string[], start: Start): Promise<Ran> | undefined {
  if (isBusy || !VERBS.includes(args[0] ?? '')) return undefined;
  const { env, argv, execArgv } = process;
  const cwd = process.cwd();
  process.chdir(start.cwd);
  Object.assign(process, { env: programEnv(start.env), argv: [argv[0], start.main], execArgv: [] });
  isBusy = true;
  return run(args).finally(() => {
    Object.assign(process, { env, argv, execArgv });
    process.chdir(cwd);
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
  try {
    await runVerb(args);
    return { code: Number(process.exitCode ?? 0), ...said };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}

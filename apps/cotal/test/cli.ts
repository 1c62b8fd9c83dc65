import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { isPortTaken, runningOf, stopProcess } from '@plane3/broker';
import { makeDir, runDir, runProgram } from '@plane3/testkit';
import { inWorker, type Ran } from './in-worker.ts';

const MAIN = fileURLToPath(new URL('../bundle/main.js', import.meta.url));
const BROKER = process.env['PLANE3_TEST_NATS_BIN'] ?? '';

export interface Answer extends Ran {
  /** Standard output as one JSON value. */
  json<T = Record<string, unknown>>(): T;
  /** Standard output as JSON lines. */
  lines<T = Record<string, unknown>>(): T[];
}

function answerOf(args: readonly string[], ran: Ran): Answer {
  const { code, stdout, stderr } = ran;
  const parse = <T>(text: string): T => {
    try {
      return JSON.parse(text) as T;
    } catch {
      throw new Error(`no JSON from ${args.join(' ')} (exit ${code}): ${text}\n${stderr}`);
    }
  };
  return {
    ...ran,
    json: () => parse(stdout),
    lines: () =>
      stdout
        .split('\n')
        .filter((l) => l !== '')
        .map((l) => parse(l)),
  };
}

/** SIGKILL to the process of a record; answers when it is dead, which takes it a while. */
export async function killRecorded(file: string): Promise<void> {
  const running = await runningOf(file);
  if (running === undefined) throw new Error(`nothing runs by ${file}`);
  await stopProcess(running, { signal: 'SIGKILL', graceMs: 30_000 });
}

/** Below those that a kernel lends out: one of them may be another test's when a mesh comes back. */
const PORTS = { min: 10_000, max: 32_000 };

/** For the whole run, against its other workers: the port of a mesh that is down looks free. */
function claim(port: number): boolean {
  const folder = path.join(runDir(), 'ports', String(port));
  return mkdirSync(folder, { recursive: true }) !== undefined;
}

/** `above`: the port so far above it is free too. */
export async function lastingPort(above = 0): Promise<string> {
  const port = randomInt(PORTS.min, PORTS.max - above);
  for (const wanted of new Set([port, port + above]))
    if (!claim(wanted) || (await isPortTaken('127.0.0.1', wanted))) return lastingPort(above);
  return String(port);
}

/** A root of its own, with the built command line in front of it. */
export class Mesh {
  readonly root = makeDir('mesh');

  /** Nothing of whoever runs the tests is read or written. */
  readonly #env = {
    NATS_SERVER_BIN: BROKER,
    HOME: this.root,
    XDG_CONFIG_HOME: `${this.root}/config`,
  };

  readonly #isAlwaysBuilt: boolean;

  /** `isAlwaysBuilt`: for the tests of those verbs that `ok` would run in this process. */
  constructor({ isAlwaysBuilt = false } = {}) {
    this.#isAlwaysBuilt = isAlwaysBuilt;
  }

  run(...args: string[]): Promise<Answer> {
    return this.runIn(this.root, ...args);
  }

  async runIn(cwd: string, ...args: string[]): Promise<Answer> {
    const isFirstUp = args[0] === 'up' && !existsSync(path.join(this.root, '.cotal'));
    const isPlaced = args.includes('--port') || args.includes('--server');
    const port = isFirstUp && !isPlaced ? ['--port', await lastingPort()] : [];
    const program = this.startIn(cwd, ...args, ...port);
    const { code } = await program.exit();
    return answerOf(args, { code, stdout: program.stdout, stderr: program.stderr });
  }

  async #quickly(...args: string[]): Promise<Answer> {
    const ran = this.#isAlwaysBuilt ? undefined : await inWorker([...args, '--root', this.root]);
    return ran === undefined ? this.run(...args) : answerOf(args, ran);
  }

  /** Runs with --json, [in this process](./in-worker.ts) where it can, and fails the test unless it ends with 0. */
  async ok<T = Record<string, unknown>>(...args: string[]): Promise<T> {
    const a = await this.#quickly(...args, '--json');
    if (a.code !== 0)
      throw new Error(`${args.join(' ')} ended with ${a.code}:\n${a.stderr}\n${a.stdout}`);
    return a.json<T>();
  }

  async mail(name: string, ...flags: string[]): Promise<{ text: string; redelivered: boolean }[]> {
    const a = await this.#quickly('inbox', '--as', name, '--json', ...flags);
    if (a.code !== 0) throw new Error(`inbox of ${name} ended with ${a.code}:\n${a.stderr}`);
    return a.lines();
  }

  /** Runs it for a reader that has gone before the first line, or into a file that takes nothing. */
  async unread(out: 'pipe' | number, ...args: string[]): Promise<{ code: number; stderr: string }> {
    const child = spawn(process.execPath, [MAIN, ...args, '--root', this.root], {
      cwd: this.root,
      stdio: ['ignore', out, 'pipe'],
    });
    child.stdout?.destroy();
    const [[code], said = []] = await Promise.all([once(child, 'close'), child.stderr?.toArray()]);
    return { code, stderr: said.join('') };
  }

  start(...args: string[]) {
    return this.startIn(this.root, ...args);
  }

  startIn(cwd: string, ...args: string[]) {
    return runProgram(MAIN, [...args, '--root', this.root], {
      env: this.#env,
      cwd,
    });
  }

  /** That CommonJS source runs first, in the program and in those that it starts. */
  startAfter(preload: string, ...args: string[]) {
    const file = path.join(this.root, 'preload.cjs');
    writeFileSync(file, `${preload}\nrequire('node:module').syncBuiltinESMExports();`);
    return runProgram(MAIN, [...args, '--root', this.root], {
      env: { ...this.#env, NODE_OPTIONS: `--require "${file}"` },
      cwd: this.root,
    });
  }

  /** A folder that finds no mesh by itself: commands that are printed there have to name theirs. */
  get elsewhere(): string {
    const folder = `${this.root}.elsewhere`;
    mkdirSync(path.join(folder, '.cotal'), { recursive: true }); // no search goes beyond it
    return folder;
  }

  /** Types a line into a shell, as whoever reads a hint does; in the folder `elsewhere`. */
  async type(line: string): Promise<Answer['code']> {
    const bin = path.join(this.root, 'bin');
    mkdirSync(bin, { recursive: true });
    writeFileSync(
      path.join(bin, 'cotal'),
      `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`,
      { mode: 0o755 },
    );
    const { PATH } = process.env;
    const env = { ...this.#env, PATH: `${bin}:${PATH}`, PLANE3_RUN_DIR: path.dirname(this.root) };
    const shell = spawn('/bin/sh', ['-c', line], { env, cwd: this.elsewhere, stdio: 'ignore' });
    const [code] = (await once(shell, 'close')) as [number | null];
    return code;
  }

  async end(): Promise<void> {
    await this.#quickly('down');
    for (const folder of [this.root, `${this.root}.elsewhere`])
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

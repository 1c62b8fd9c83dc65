// Who is to notice a fault. Each answers what noticed it, or nothing; a mutant without a file is no fault.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformWithOxc } from 'vite';
import { textOf } from './list.mjs';

const at = (file) => new URL(`../../${file}`, import.meta.url);
const root = fileURLToPath(at(''));

/** Nobody can end a test that spins from inside. The tests of one package take a tenth of this. */
const TESTS_MAX_MS = 180_000;
/** A seed takes half a second. */
const SEED_MAX_MS = 3_000;

/** Runs Node until it ends, has taken `timeoutMs`, or has printed what `isEnough` accepts. */
async function run(args, { env, timeoutMs, from, isEnough = () => false }) {
  // A group of its own: a worker that spins would outlive its parent.
  const child = spawn(process.execPath, args, {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: ['ignore', ...['stdout', 'stderr'].map((name) => (name === from ? 'pipe' : 'ignore'))],
    detached: true,
  });
  let out = '';
  let isLate = false;
  const end = () => {
    try {
      process.kill(-child.pid, 'SIGKILL');
    } catch {} // it has ended by itself
  };
  const timer = setTimeout(() => {
    isLate = true;
    end();
  }, timeoutMs);
  process.on('exit', end);
  child[from].on('data', (piece) => {
    out += piece;
    if (isEnough(out)) end();
  });
  const [code] = await once(child, 'close');
  clearTimeout(timer);
  process.off('exit', end);
  return { code, out, isLate };
}

/** The unit tests of the mutant's package. */
export async function byTests(mutant) {
  const home = path.dirname(createRequire(import.meta.url).resolve('vitest/package.json'));
  const args = [
    path.join(home, 'vitest.mjs'),
    'run',
    '--config',
    'scripts/mutants/vitest.config.mjs',
  ];
  const env = { PLANE3_MUTANT: JSON.stringify(mutant) };
  const { code, out, isLate } = await run(args, { env, timeoutMs: TESTS_MAX_MS, from: 'stdout' });
  if (code === 0) return undefined;
  if (isLate) return 'the tests do not end';
  return /"status":"failed","title":"((?:[^"\\]|\\.)*)"/.exec(out)?.[1] ?? 'the tests do not run';
}

async function built({ file, from, to }) {
  if (file === undefined) return {};
  const text = textOf(file).replace(from, () => to);
  const typescript = { rewriteImportExtensions: 'rewrite' };
  const { code } = await transformWithOxc(text, path.join(root, file), { typescript });
  return { url: at(file.replace('/src/', '/dist/').replace(/\.ts$/, '.js')).href, source: code };
}

const BROKEN_LAW = /^(seed \d+: [^:\n]+):/m;

/** The auditor of the simulation, within the first `seeds` seeds that the mutant's `step` divides. */
export async function bySeeds(mutant, seeds) {
  const scratch = mkdtempSync(path.join(tmpdir(), 'plane3-mutant-')); // who is killed tidies nothing
  const env = {
    PLANE3_MUTANT: JSON.stringify(await built(mutant)),
    TMPDIR: scratch,
    NODE_OPTIONS: `--import ${at('scripts/mutants/built.mjs')}`,
  };
  const step = `${mutant.step ?? 1}`;
  const set = ['--seeds', `${seeds}`, '--first', step, '--step', step, '--jobs', '1'];
  const { out, isLate } = await run(['scripts/sim.mjs', ...set], {
    env,
    timeoutMs: TESTS_MAX_MS + seeds * SEED_MAX_MS,
    from: 'stderr',
    isEnough: (said) => BROKEN_LAW.test(said),
  });
  rmSync(scratch, { recursive: true, force: true });
  if (isLate) return 'a seed does not end';
  if (out.includes(' 0 violations')) return undefined;
  const law = BROKEN_LAW.exec(out)?.[1];
  if (law === undefined) throw new Error(`the simulation does not run: ${out}`);
  return law;
}

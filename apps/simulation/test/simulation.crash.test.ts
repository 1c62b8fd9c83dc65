import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const run = promisify(execFile);
const SIM = fileURLToPath(new URL('../../../scripts/sim.mjs', import.meta.url));
const RUN_DIR = process.env['PLANE3_RUN_DIR'] ?? '.';

const PATIENCE_MS = 600_000;

test(
  'a seed is the same run, whatever its process has played before',
  async () => {
    const digest = async (jobs: string): Promise<string> => {
      const json = `${RUN_DIR}/sim-${jobs}.json`;
      await run(process.execPath, [SIM, '--seeds', '5', '--jobs', jobs, '--json', json]);
      return (JSON.parse(readFileSync(json, 'utf8')) as { digest: string }).digest;
    };
    expect(await digest('1')).toBe(await digest('3'));
  },
  PATIENCE_MS,
);

test(
  'a seed replays to the byte',
  async () => {
    const trace = (): Promise<{ stdout: string }> =>
      run(process.execPath, [SIM, '--seed', '7', '--trace'], { maxBuffer: 1 << 28 });
    const [first, second] = [await trace(), await trace()];
    expect(first.stdout.length).toBeGreaterThan(10_000);
    expect(second.stdout).toBe(first.stdout);
  },
  PATIENCE_MS,
);

test(
  'a seed computes no signature in JavaScript, whichever copy of the key library asks',
  async () => {
    const folder = mkdtempSync(`${RUN_DIR}/profiles-`);
    const profiled = ['--cpu-prof', `--cpu-prof-dir=${folder}`];
    const env = { ...process.env, NODE_OPTIONS: profiled.join(' ') };
    await run(process.execPath, [SIM, '--seed', '7'], { env });
    const profiles = readdirSync(folder).map((f) => readFileSync(`${folder}/${f}`, 'utf8'));
    const hasRun = (name: string) => profiles.some((p) => p.includes(`"functionName":"${name}"`));
    expect(hasRun('answerApi')).toBe(true);
    expect(hasRun('scalarmult')).toBe(false);
  },
  PATIENCE_MS,
);

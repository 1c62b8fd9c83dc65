import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SetResult } from '@plane3/simulation';
import { expect, test } from 'vitest';

const RUN_DIR = process.env['PLANE3_RUN_DIR'] ?? '.';
const LOOK_MS = 250;
/** More than `scripts/seeds-beside.mjs` gives the whole set. */
const PATIENCE_MS = 1_200_000;

test(
  'no law is broken in any seed that was played beside the other tests',
  async () => {
    while (!existsSync(`${RUN_DIR}/seeds.end`)) await sleep(LOOK_MS);
    const said = readFileSync(`${RUN_DIR}/seeds.log`, 'utf8');
    expect(existsSync(`${RUN_DIR}/seeds.json`), said).toBe(true);
    const result = JSON.parse(readFileSync(`${RUN_DIR}/seeds.json`, 'utf8')) as SetResult;
    process.stdout.write(`${said.trim().split('\n').slice(-2).join('; ')}\n`);
    const broken = result.failures.map((f) => `seed ${f.seed}: ${f.law}: ${f.detail}`);
    expect(result.failures, broken.join('\n')).toEqual([]);
    expect(result.missed).toEqual([]);
    expect(result.seeds).toBeGreaterThan(0);
  },
  PATIENCE_MS,
);

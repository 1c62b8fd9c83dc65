import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The time that vitest.config.ts gives each wait. */
const PATIENCE_MS = 30_000;

/** Waits that a slow machine breaks, and one that is missing, in the text of a test. */
function hasty(text: string): string[] {
  const found = [...text.matchAll(/vi\.waitFor\(/g)].map(([call]) => `${call}) waits for 1 s`);
  for (const [call, ms = ''] of text.matchAll(/\.poll\([^;]*?\btimeout: ([\d_]+)/g))
    if (Number(ms.replaceAll('_', '')) < PATIENCE_MS) found.push(call.replace(/\s+/g, ' '));
  // The client's own default is 1 s.
  for (const [call] of text.matchAll(/\bnc\.request\((?:[^()]|\([^()]*\))*\)/g))
    if (!/timeout/.test(call)) found.push(call.replace(/\s+/g, ' '));
  for (const [call] of text.matchAll(/(?<!await )\bfc\.assert\(/g))
    found.push(`${call}) is not waited for: the test ends before its property fails`);
  return found;
}

it('no test gives up sooner than the others: only a failure waits, and CI may be slow', () => {
  const own = path.basename(fileURLToPath(import.meta.url));
  const tests = ['packages', 'apps'].flatMap((part) =>
    readdirSync(path.join(ROOT, part)).flatMap((name) => {
      const folder = path.join(ROOT, part, name, 'test');
      const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
      return files.filter((f) => f.endsWith('.ts') && f !== own).map((f) => path.join(folder, f));
    }),
  );
  expect(tests.length).toBeGreaterThan(100);
  const faults = tests.flatMap((file) =>
    hasty(readFileSync(file, 'utf8')).map((what) => `${path.relative(ROOT, file)}: ${what}`),
  );
  expect(faults).toEqual([]);
});

it('finds what is planted', () => {
  const planted = [
    'await vi.waitFor(() => expect(x).toBe(1));',
    'await expect\n  .poll(() => f(x), { timeout: 5_000 })\n  .toBe(1);',
    "await link.nc.request(name(1), '');",
    'fc.assert(property);',
  ];
  expect(planted.map((text) => hasty(text).length)).toEqual([1, 1, 1, 1]);
  expect(hasty("nc.request('a', '', { timeout: 9 }); expect.poll(f).toBe(1);")).toEqual([]);
});

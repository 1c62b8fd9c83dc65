import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const MODULE = new URL('./clean-up.mjs', import.meta.url).href;

/** A script that meets `trouble`, and meets it again in the middle of its clean-up. */
const script = (trouble) => `
  import { setImmediate as turn } from 'node:timers/promises';
  import { cleanUpAtAnyEnd } from '${MODULE}';
  setInterval(() => {}, 1_000);
  const trouble = () => { ${trouble} };
  cleanUpAtAnyEnd(async () => console.log('first'));
  cleanUpAtAnyEnd(async () => {
    trouble();
    for (let n = 0; n < 10; n++) await turn();
    console.log('clean');
  });
  trouble();
`;

test.each([
  ['a rejection', 'void Promise.reject(new Error("dial"))', 1],
  ['an exception', 'setImmediate(() => { throw new Error("dial"); })', 1],
  ...['SIGINT', 'SIGTERM', 'SIGHUP'].map((s) => [s, `process.kill(process.pid, '${s}')`, 130]),
])('a run that is broken off by %s, twice, cleans up once and to the end', (_, trouble, exit) => {
  const args = ['--input-type=module', '-e', script(trouble)];
  const ran = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  expect([ran.stdout, ran.status]).toEqual(['first\nclean\n', exit]);
});

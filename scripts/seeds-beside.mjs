// globalSetup of the project `seeds`: all set-ups run before the first test, so seeds of the simulation are
// played beside the other tiers from the beginning, where these leave the processor idle. The test of
// that project, the last one, waits for the end and judges the report.
import { spawn } from 'node:child_process';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const SIM = fileURLToPath(new URL('./sim.mjs', import.meta.url));
/** `.ci/run` asks for many, which give way to all else. A few are played at once, whoever else is busy. */
const ASKED = process.env.PLANE3_SIM_SEEDS;
const FEW = '20';
/** No seed begins later than this, unless a hard case is missing: a slow machine plays fewer. */
const WITHIN_S = '1000';

let child;
export function setup() {
  const dir = process.env.PLANE3_RUN_DIR;
  const log = openSync(path.join(dir, 'seeds.log'), 'w');
  const json = path.join(dir, 'seeds.json');
  const seeds = ASKED === undefined ? ['--seeds', FEW] : ['--seeds', ASKED, '--idle'];
  const flags = [...seeds, '--within', WITHIN_S, '--all-cases', '--json', json];
  // A session of its own: schedulers that share the processor among sessions count it as one of many.
  const stdio = ['ignore', log, log];
  child = spawn(process.execPath, [SIM, ...flags], { stdio, detached: true });
  closeSync(log);
  if (ASKED !== undefined) yieldAsSession(child.pid);
  child.on('exit', (code) => writeFileSync(path.join(dir, 'seeds.end'), String(code)));
}

/** Linux may give each session the same share, whatever its processes are content with. */
function yieldAsSession(pid) {
  try {
    writeFileSync(`/proc/${pid}/autogroup`, '19');
  } catch {} // it does not, or there is no such file
}

export function teardown() {
  child.removeAllListeners('exit');
  child.kill();
}

// Starts and stops a mesh again and again, and a daemon at bad moments, and measures what a start
// costs. Every round must end clean: exit codes 0, no record left, a free lease for the next.
//   node scripts/cycles.mjs [--ups 50] [--stops 20] [--renewals 20] [--json FILE]
// --ups: `up` and `down`. --stops: SIGTERM 0.2 to 2.5 s after ready. --renewals: SIGTERM at each
// 50 ms around a renewal. Exit 1 when a round was not clean. Build first (scripts/bootstrap.mjs).
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { buildBundles } from './bundles.mjs';

const MAIN = fileURLToPath(new URL('../apps/cotal/bundle/main.js', import.meta.url));
/** Least that there is: a renewal each 667 ms. */
const LEASE_TTL = '2s';
const RENEW_EVERY_MS = 667;
const ROUND_TIMEOUT_MS = 60_000;

const { values: flags } = parseArgs({
  options: {
    ups: { type: 'string', default: '50' },
    stops: { type: 'string', default: '20' },
    renewals: { type: 'string', default: '20' },
    json: { type: 'string' },
  },
});

const root = mkdtempSync(path.join(os.tmpdir(), 'cotal-cycles-'));
const faults = [];
const fault = (text) => {
  faults.push(text);
  console.error(`FAULT ${text}`);
};

/** One command line to its end, or until a line matches; every line with the time of its arrival. */
function start(...args) {
  const child = spawn(process.execPath, [MAIN, ...args, '--root', root], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const startedMs = performance.now();
  const lines = [];
  const waiting = [];
  const take = (data) => {
    for (const text of String(data).split('\n')) {
      if (text === '') continue;
      lines.push({ text, ms: performance.now() - startedMs });
      for (const w of waiting) if (text.includes(w.part)) w.ok(lines.at(-1));
    }
  };
  child.stdout.on('data', take);
  child.stderr.on('data', take);
  const exit = new Promise((ok) => {
    child.once('close', (code) => ok({ code, ms: performance.now() - startedMs }));
  });
  const seen = (part) =>
    Promise.race([
      new Promise((ok) => waiting.push({ part, ok })),
      exit.then(({ code }) => Promise.reject(new Error(`ended with ${code} before ${part}`))),
      sleep(ROUND_TIMEOUT_MS, undefined, { ref: false }).then(() =>
        Promise.reject(new Error(`no ${part}`)),
      ),
    ]);
  return { child, lines, exit, seen };
}

async function run(...args) {
  const r = start(...args);
  const { code, ms } = await r.exit;
  if (code !== 0 && !stopping.signal.aborted)
    fault(`${args.join(' ')} ended with ${code}: ${r.lines.map((l) => l.text).join(' | ')}`);
  return ms;
}

const leftovers = () =>
  readdirSync(path.join(root, '.cotal')).filter((f) => /\.(pid|lock|ports)/.test(f));

function summary(ms) {
  const sorted = [...ms].sort((a, b) => a - b);
  const at = (share) =>
    Math.round(sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0);
  return { rounds: ms.length, p50_ms: at(0.5), p95_ms: at(0.95), max_ms: at(1) };
}

async function ups(rounds) {
  const up = [];
  const down = [];
  for (let i = 0; i < rounds && !stopping.signal.aborted; i++) {
    up.push(await run('up', '--lease-ttl', LEASE_TTL, '--quiet'));
    down.push(await run('down', '--quiet'));
    const left = leftovers();
    if (left.length > 0) fault(`round ${i} left ${left}`);
  }
  return { up: summary(up), down: summary(down) };
}

/** A daemon is stopped `delays` after ready; the next one must get a free lease at once. */
async function stops(delays) {
  const took = [];
  await run('up', '--lease-ttl', LEASE_TTL, '--quiet');
  await run('down', '--keep-broker', '--quiet');
  for (const delayMs of delays) {
    if (stopping.signal.aborted) break;
    const d = start('deliver', '--space', 'main');
    await d.seen('daemon.ready');
    await sleep(delayMs);
    d.child.kill('SIGTERM');
    const next = start('deliver', '--space', 'main');
    const held = await next.seen('lease.acquired');
    // Since the start of the program, which takes a part of it; since the end of the one before.
    took.push(held.ms);
    const { code } = await d.exit;
    if (code !== 0) fault(`stopped after ${delayMs} ms: exit code ${code}`);
    if (!held.text.includes('"how":"created"')) fault(`stopped after ${delayMs} ms: ${held.text}`);
    await next.seen('daemon.ready').catch(() => {});
    next.child.kill('SIGTERM');
    await next.exit;
  }
  await run('down', '--quiet');
  return summary(took);
}

const spread = (rounds, fromMs, toMs) =>
  Array.from(
    { length: rounds },
    (_, i) => fromMs + ((toMs - fromMs) * i) / Math.max(1, rounds - 1),
  );

buildBundles();
const report = {};
const stopping = new AbortController();
for (const s of ['SIGINT', 'SIGTERM']) process.on(s, () => stopping.abort());
try {
  if (Number(flags.ups) > 0) report.up_down = await ups(Number(flags.ups));
  if (Number(flags.stops) > 0)
    report.stop_to_successor = await stops(spread(Number(flags.stops), 200, 2_500));
  const n = Number(flags.renewals);
  if (n > 0)
    report.around_renewal = await stops(
      Array.from({ length: n }, (_, i) => RENEW_EVERY_MS + 50 * (i - n / 2)),
    );
} finally {
  await run('down', '--quiet').catch(() => {});
  rmSync(root, { recursive: true, force: true, maxRetries: 5 });
}
report.faults = faults;
if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(report, null, 2)}\n`);
console.log(JSON.stringify(report, null, 2));
process.exitCode = faults.length > 0 ? 1 : 0;

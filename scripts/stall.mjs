// Runs a command, and meanwhile holds single threads of all that it starts, as a crowded machine does
// now and then. What takes an order of events for granted fails so in minutes, not once a month.
//   node scripts/stall.mjs [--threads 3] [--max-ms 150] [--only nats-server] -- npx vitest run FILE
// `--threads`: held at once at most. `--only`: programs whose name has that in it.
// Takes Linux, and the right to trace its own children. Ends as the command does.
import { spawn } from 'node:child_process';
import { dlopen } from 'node:ffi';
import { readdirSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

const HOLD_MIN_MS = 3;
const LOOK_MS = 1;
/** So old the list of processes may be. */
const LIST_MS = 300;
// ptrace(2), waitpid(2), prctl(2)
const [DETACH, SEIZE, INTERRUPT] = [17, 0x4206, 0x4207];
const [NO_HANG, ALL_THREADS] = [1, 0x4000_0000];
const SET_CHILD_SUBREAPER = 36;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    threads: { type: 'string', default: '3' },
    'max-ms': { type: 'string', default: '150' },
    only: { type: 'string', default: '' },
  },
});
const [threadsMax, holdMaxMs] = [Number(values.threads), Number(values['max-ms'])];
const [program, ...args] = positionals;
if (program === undefined || !(threadsMax >= 1 && holdMaxMs >= HOLD_MIN_MS)) {
  console.error('usage: stall.mjs [--threads N] [--max-ms N] [--only NAME] -- COMMAND');
  process.exit(2);
}

const { ptrace, waitpid, prctl } = dlopen(null, {
  ptrace: { arguments: ['i32', 'i32', 'u64', 'u64'], return: 'i64' },
  waitpid: { arguments: ['i32', 'pointer', 'i32'], return: 'i32' },
  prctl: { arguments: ['i32', 'u64'], return: 'i32' },
}).functions;

/** Processes and threads end while they are looked at. */
function orElse(look, none) {
  try {
    return look();
  } catch {
    return none;
  }
}
const read = (file) => orElse(() => readFileSync(file, 'utf8'), '');
const threadsOf = (pid) => orElse(() => readdirSync(`/proc/${pid}/task`), []).map(Number);
const below = (pid) =>
  threadsOf(pid)
    .flatMap((tid) => read(`/proc/${pid}/task/${tid}/children`).match(/\d+/g) ?? [])
    .flatMap((child) => [child, ...below(child)]);
const oneOf = (list) => list[Math.floor(Math.random() * list.length)];

/** By thread: until when, and once it stands the signal that was on its way to it, or 0. */
const held = new Map();
let holds = 0;
/** By thread: it is let alone for as long as it was held, so that a busy one gets on. */
const sparedUntilMs = new Map();

/** One that runs: it is in the middle of something. */
function holdOneOf(pid) {
  const isDue = (tid) => performance.now() >= (sparedUntilMs.get(tid) ?? 0);
  const runs = (tid) => read(`/proc/${pid}/task/${tid}/stat`).includes(') R ');
  const tid = oneOf(threadsOf(pid).filter(isDue).filter(runs));
  if (tid === undefined || ptrace(SEIZE, tid, 0n, 0n) !== 0n) return;
  ptrace(INTERRUPT, tid, 0n, 0n);
  const forMs = HOLD_MIN_MS * (holdMaxMs / HOLD_MIN_MS) ** Math.random();
  held.set(tid, { untilMs: performance.now() + forMs, signal: undefined });
  sparedUntilMs.set(tid, performance.now() + 2 * forMs);
  holds++;
}

function releaseDue() {
  for (const [tid, { untilMs, signal }] of held) {
    if (performance.now() < untilMs) continue;
    // One that does not stand yet is let go when it does, which behind an exec is under another id.
    if (signal !== undefined) ptrace(DETACH, tid, 0n, BigInt(signal));
    held.delete(tid);
  }
}

/** Notes who stands or has ended. Answers the exit code of `pid` once it has one. */
function reap(pid) {
  const status = new Int32Array(1);
  const next = () => waitpid(-1, status, NO_HANG | ALL_THREADS);
  for (let tid = next(); tid > 0; tid = next()) {
    const [how, code, event] = [status[0] & 0x7f, (status[0] >> 8) & 0xff, status[0] >> 16];
    if (how === 0x7f)
      held.set(tid, { untilMs: 0, ...held.get(tid), signal: event === 0 ? code : 0 });
    else if (tid === pid) return how === 0 ? code : 128 + how;
    else held.delete(tid);
  }
}

prctl(SET_CHILD_SUBREAPER, 1n); // what detaches itself stays below this process
const { pid } = spawn(program, args, { stdio: 'inherit' }).on('error', (e) => {
  console.error(`stall: ${e.message}`);
  process.exitCode = 127;
});
// Never back to the event loop: Node would take a thread that stands for the end of its child.
const nobody = new Int32Array(new SharedArrayBuffer(4));
for (let list = [], listedAtMs = -LIST_MS; pid !== undefined; Atomics.wait(nobody, 0, 0, LOOK_MS)) {
  const code = reap(pid);
  if (code !== undefined) {
    console.error(`stall: held ${holds} times`);
    process.exit(code);
  }
  releaseDue();
  if (performance.now() - listedAtMs > LIST_MS) {
    list = below(process.pid).filter((p) => read(`/proc/${p}/comm`).includes(values.only));
    listedAtMs = performance.now();
  }
  if (held.size < threadsMax && list.length > 0) holdOneOf(oneOf(list));
}

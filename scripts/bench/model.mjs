// What a space of any size costs, from what a few small ones cost here: docs/scaling.md.
//   node scripts/bench/model.mjs BENCH.json
// BENCH.json is what `npm run bench -- --json BENCH.json` has written. The processor time of a copy is
// fitted to posts for 1 and for 100 members; those for 10 and 1,000 say how far the fit can be trusted.
// What a member costs that is there is taken from our own client: those of the fit only take and confirm, in a flood.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const FITTED = [1, 100];
const BYTES = 300;
const WAYS = ['absent', 'dlv', 'direct'];
/** Of a core, so that a burst finds room. */
const BUSY_MAX = 0.7;
/** Counted, and held by `apps/deliveryd/test/cost.broker.test.ts`. */
export const COUNTED = {
  absent: { messages: 2.0, apiCalls: 0, wireBytes: 780 },
  dlv: { messages: 8.9, apiCalls: 1.2, wireBytes: 3_000 },
  direct: { messages: 3.3, apiCalls: 0.1, wireBytes: 1_450 },
};
/** Syncs of one atomic batch and of one purge, where the broker syncs always (nats-server 2.15.1). */
const SYNCS = { batch: 4, purge: 1 };
const PURGED_TOGETHER = 20;
/** An entry in the store, with what the broker writes around it. */
const STORED_BYTES = 750;
/** Of broker memory: `mem_storage`, one for hand-over and one for direct messages each. */
const DURABLE_KIB = 41;
const DURABLES_A_MEMBER = 2;

/**
 * Not in the model: what many members that are there at once cost the broker. The checks at 1,000 show it.
 */

/** µs of a copy that is one of `members`: a part of its own, and its share of the post's. */
export const costOf = ({ copy, post }, members) => copy + post / members;

/** Through two points of [members, µs]. */
export function lineThrough([[few, usFew], [many, usMany]]) {
  const post = (usFew - usMany) / (1 / few - 1 / many);
  return { copy: usMany - post / many, post };
}

const measured = (runs, what, members) =>
  runs.find(
    (r) => r.loop === 'daemon' && r.what === what && r.members === members && r.bytes === BYTES,
  );

/** Of each way: the fit for daemon and broker, and how it meets all that was measured. */
export function modelOf(runs) {
  const model = {};
  for (const way of WAYS) {
    const lineOf = (who) =>
      lineThrough(FITTED.map((m) => [m, measured(runs, way, m)[`${who}_cpu_us`]]));
    const fits = { daemon: lineOf('daemon'), broker: lineOf('broker') };
    const points = runs.filter((r) => r.loop === 'daemon' && r.what === way && r.bytes === BYTES);
    const checks = points.map((r) => ({
      way,
      members: r.members,
      'daemon µs': r.daemon_cpu_us,
      'daemon model': +costOf(fits.daemon, r.members).toFixed(1),
      'broker µs': r.broker_cpu_us,
      'broker model': +costOf(fits.broker, r.members).toFixed(1),
      used: FITTED.includes(r.members) ? 'to fit' : 'to check',
    }));
    model[way] = { ...fits, checks };
  }
  return model;
}

/** Memory of a daemon: what it has anyway, and KiB for each membership that it knows. */
export function memoryOf(starts) {
  const first = starts[0];
  const last = starts.at(-1);
  const grown = (last.rssMib - first.rssMib) / (last.memberships - first.memberships);
  return { baseMib: first.rssMib, membershipKib: +(grown * 1_024).toFixed(2) };
}

/**
 * @param client the stages of client-crowd.mjs
 * @param load.members of the space, load.wide members a post, load.copiesEach owed to each an hour
 * @param load.attached share of them that is there, and takes copies directly, one at a time
 */
export function needsOf(model, memory, client, { members, wide, copiesEach, attached }) {
  const copies = (members * copiesEach) / 3_600;
  const coresOf = (who) => {
    const usOf = (stage) => client.find((r) => r.stage === stage)[`${who}_cpu_us`];
    const copyUs = usOf('seldom') * attached + costOf(model.absent[who], wide) * (1 - attached);
    return (copies * copyUs + members * attached * usOf('idle')) / 1e6;
  };
  const cores = { daemon: coresOf('daemon'), broker: coresOf('broker') };
  const perBatch = Math.min(1_000, Math.max(1, copies / 50));
  const syncs =
    copies * (Math.min(1, SYNCS.batch / perBatch) + (SYNCS.purge / PURGED_TOGETHER) * attached);
  return {
    members,
    'copies/s': Math.round(copies),
    shards: Math.max(1, Math.ceil(cores.daemon / BUSY_MAX)),
    'daemon cores': +cores.daemon.toFixed(2),
    'broker cores': +cores.broker.toFixed(2),
    'MiB of a daemon': Math.round(memory.baseMib + (memory.membershipKib * members) / 1_024),
    durables: members * DURABLES_A_MEMBER,
    'GiB of the broker for them': +((members * DURABLES_A_MEMBER * DURABLE_KIB) / 2 ** 20).toFixed(
      1,
    ),
    'MB/s on the wire': +(
      (copies * (COUNTED.direct.wireBytes * attached + COUNTED.absent.wireBytes * (1 - attached))) /
      1e6
    ).toFixed(1),
    'GB stored a day': +((copies * (1 - attached) * STORED_BYTES * 86_400) / 1e9).toFixed(1),
    'syncs/s, --sync always': Math.round(syncs),
  };
}

function print(file) {
  const { results } = JSON.parse(readFileSync(file, 'utf8'));
  const model = modelOf(results.ways.runs);
  const memory = memoryOf(results.start.results);
  console.table(WAYS.flatMap((way) => model[way].checks));
  console.table([memory]);
  const client = results['client-crowd'].runs;
  const load = { wide: 100, copiesEach: 360, attached: 0.1 };
  console.table(
    [1e3, 1e4, 1e5, 1e6].map((members) => needsOf(model, memory, client, { members, ...load })),
  );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) print(process.argv[2]);

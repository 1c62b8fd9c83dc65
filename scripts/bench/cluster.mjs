// The whole way where each write is dear: on three brokers of this machine, which share its disk, or on one that syncs.
//   node scripts/bench/cluster.mjs [--sync always|interval] [--single] [--members 10] [--copies 10000] [--ways direct,dlv]
// Build first (scripts/bootstrap.mjs).
import { parseArgs } from 'node:util';
import { buildBundles } from '../bundles.mjs';
import { DaemonUnderLoad } from './daemon-under-load.mjs';

const { values: flags } = parseArgs({
  options: {
    sync: { type: 'string', default: 'always' },
    single: { type: 'boolean', default: false },
    members: { type: 'string', default: '10' },
    copies: { type: 'string', default: '10000' },
    ways: { type: 'string', default: 'direct,dlv' },
  },
});
const members = Number(flags.members);
const posts = Math.ceil(Number(flags.copies) / members);
const setUp = { sync: flags.sync, isCluster: !flags.single };

buildBundles();
const load = await DaemonUnderLoad.start(members, ['team'], setUp);
await load.crowd.join('team');
for (const way of flags.ways.split(',')) {
  await load.crowd.attach(way);
  const cost = await load.measured('confirmed', posts * members, () => load.post(['team'], posts));
  const fromMs = performance.now();
  await load.crowd.detach(); // it waits for the removals that are left
  const detach_ms = Math.round(performance.now() - fromMs);
  process.stdout.write(`${JSON.stringify({ ...setUp, members, way, ...cost, detach_ms })}\n`);
}
await load.stop();
process.exit();

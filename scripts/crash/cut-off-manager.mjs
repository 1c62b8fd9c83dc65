// A manager whose broker is cut off from the others goes on with the renewal at another one.
//   node scripts/crash/cut-off-manager.mjs <empty folder>
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '../../packages/testkit/dist/index.js';
import { Cluster } from './cluster.mjs';
import { Mesh } from './mesh.mjs';

const mesh = new Mesh(process.argv[2], { leaseTtlMs: 30_000 });
mesh.cluster = new Cluster(mesh);
const report = path.join(mesh.paths.credentialsFolder, 'renewal.json');
const renewalIs = (state) =>
  eventually(() => JSON.parse(readFileSync(report, 'utf8')).state === state, { timeoutMs: 90_000 });

try {
  await mesh.cluster.start();
  await mesh.up();
  await mesh.cluster.whole();
  await renewalIs('owner');
  mesh.cluster.cutOff(await mesh.cluster.brokerOf('cotal manager-vault'), true);
  await renewalIs('failing');
  await renewalIs('owner');
} finally {
  await mesh.down();
}
process.exit();

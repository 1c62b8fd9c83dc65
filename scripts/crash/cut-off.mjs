// A cluster keeps its replicas, and a revocation that is told to a broker that is cut off reaches the others (ADR 110).
//   node scripts/crash/cut-off.mjs <empty folder>
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { openLink } from '../../packages/link/dist/index.js';
import { pushAccount } from '../../packages/space/dist/nats/index.js';
import { Cluster } from './cluster.mjs';
import { Mesh } from './mesh.mjs';

const mesh = new Mesh(process.argv[2], { leaseTtlMs: 30_000 });
mesh.cluster = new Cluster(mesh);
const credentials = () => readFileSync(mesh.paths.credential('operator'));
const dial = (server) =>
  openLink({ name: 'revoked', servers: [server], transport: { kind: 'plain' }, credentials });

try {
  await mesh.cluster.start();
  await mesh.up();
  await mesh.cluster.whole();
  await mesh.cli('down');
  await assert.rejects(mesh.cli('up', '--replicas', '2'), /have 3 replicas/);
  assert.equal(mesh.record.replicas, 3);

  const before = await dial(mesh.servers[0]);
  await before.close();
  const { link } = await mesh.linkAs('claims-pusher');
  const at = mesh.servers.findIndex((server) => server.endsWith(link.nc.getServer()));
  mesh.cluster.cutOff(mesh.cluster.nodes[at], true);
  mesh.trust.revoke('space', before.userKey, Date.now() + 3_600_000);
  const pushed = await pushAccount(link, mesh.trust, 'space', undefined, mesh.adminOptions());
  assert.equal(pushed.kind, 'done');
  for (const server of mesh.servers.toSpliced(at, 1))
    await assert.rejects(dial(server), { code: 'credential-refused' });
} finally {
  await mesh.down();
}
process.exit();

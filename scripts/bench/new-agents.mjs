import { AdminLinks, Agents } from '../../packages/space/dist/nats/index.js';

/** Adds agents that may read and write those channels. Answers what `openMember` takes for each. */
export async function newAgents(mesh, actors, channels, servers = mesh.servers) {
  const admin = new AdminLinks(mesh.adminOptions());
  const agents = new Agents(admin);
  const all = [];
  try {
    for (const actor of actors) {
      const added = await agents.add({ owner: 'local', actor, read: channels, write: channels });
      if (added.kind !== 'done') throw new Error(JSON.stringify(added));
      const { lifecycle, minted } = added.value;
      const credentials = () => Buffer.from(minted.creds);
      const link = { name: actor, servers, transport: { kind: 'plain' }, credentials };
      all.push({ space: mesh.space, lifecycle, link });
    }
  } finally {
    await admin.close();
  }
  return all;
}

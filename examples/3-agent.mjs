// An agent: joins, posts, reads, and confirms what it has really seen.
//   cotal up && cotal agent add alice --read team --write team
//   node examples/3-agent.mjs <root> <credential file> <channel> [text]
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { openMember } from '@plane3/member';
import { readMeshRecord, serversOf } from '@plane3/space';

const [root, file, channel, text] = process.argv.slice(2);
const mesh = readMeshRecord(path.resolve(root), 'main'); // of `cotal up`, or `cotal agent import`
const [owner, actor, uid] = path.basename(file).split('.'); // as `cotal agent add` names it
const agent = await openMember({
  space: 'main',
  lifecycle: { owner, actor, uid },
  link: {
    name: 'example',
    servers: serversOf(mesh),
    transport: mesh.transport,
    credentials: () => readFileSync(file), // read at every connect: it is renewed in place
  },
});
console.log((await agent.join(channel)).text);
if (text !== undefined) {
  const receipt = await agent.post(channel, text);
  console.log(receipt.kind === 'done' ? `post ${receipt.value.seq}` : receipt);
}
const { items, mail } = await agent.receive({ waitMs: text === undefined ? 5_000 : 0 });
for (const item of items) {
  console.log(`${item.from} on ${item.channel}: ${item.text}`);
  await item.confirm(); // now, and not before, it was seen
}
if (items.length === 0) console.log(`nothing (${mail})`);
await agent.close();

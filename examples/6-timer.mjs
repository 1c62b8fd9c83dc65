// An endpoint whose run waits for an answer until a deadline, however often this program is killed.
//   cotal up
//   node examples/6-timer.mjs <root> [seconds]
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { openLink } from '@plane3/link';
import { spaceNames } from '@plane3/protocol';
import { mint, newUid, readMeshRecord, TrustStore, userKeyOf } from '@plane3/space';
import { EndpointTimers } from '@plane3/timers';

const root = path.resolve(process.argv[2] ?? '.');
const afterMs = Number(process.argv[3] ?? 2) * 1_000;
const names = spaceNames('main');
const { server, transport } = readMeshRecord(root, 'main');
const endpoint = 'flow';
// Timers belong to their instance: one that starts again under another id hears none of them.
const file = path.join(root, 'flow.instance');
if (!existsSync(file)) writeFileSync(file, newUid());
const instanceId = readFileSync(file, 'utf8');

// Whoever holds the trust of the space gives an endpoint its two credentials. They live for a day. A
// connection takes up the next one by itself, if it is of the same key.
const trust = new TrustStore(root).open('main');
const HALF_A_DAY_MS = 12 * 3_600_000;
const connect = async (profile, args) => {
  let { creds, lifecycle } = await mint({ trust, names, profile, args });
  const renew = async () => {
    const userKey = await userKeyOf(creds);
    ({ creds } = await mint({ trust, names, profile, args, lifecycle, userKey }));
  };
  setInterval(renew, HALF_A_DAY_MS).unref();
  const credentials = () => Buffer.from(creds);
  return openLink({ name: profile, servers: [server], transport, credentials });
};
const space = await connect('endpoint-author', { endpoint, instanceId });
const records = await connect('record-writer', { endpoint });
const timers = new EndpointTimers({ names, endpoint, instanceId, epoch: '1', space, records });

const expired = new Promise((ok) => {
  timers.onExpired(async ({ timerId }) => ok(timerId));
});
console.log(await timers.request('approval-17', Date.now() + afterMs));
console.log(`nobody answered in time: ${await expired}`);
await timers.close();
await Promise.all([space.close(), records.close()]);

// The daemon inside a host of yours, with credentials from a store of yours. It installs no signal
// handler, writes no file and never ends the host.
//   cotal up && cotal drain     (a space has one daemon: yours takes the place)
//   node examples/4-embedded-daemon.mjs <root>
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { createLogger, resolveMesh, resolveSettings, startDelivery } from '@plane3/deliveryd';
import { secretsContract } from '@plane3/observer-check/contract';
import { done, refused } from '@plane3/protocol';

/**
 * Whatever your secrets lie in; here, a folder. Each read is of that moment: a credential lives for a
 * day, and whoever renews it puts the next one here.
 */
class Secrets {
  constructor(folder) {
    this.where = (name) => path.join(folder, `${name}.creds`);
  }
  get = (name) => readFileSync(this.where(name));
  /** Absent and unreadable are two answers. */
  read = async (name) => {
    try {
      return done(this.get(name));
    } catch (error) {
      return error.code === 'ENOENT' ? done(undefined) : refused('unreadable', name);
    }
  };
}

// What the daemon expects of such a store, tried on this one.
for (const { name, run } of secretsContract) {
  await run(async () => {
    const folder = mkdtempSync(path.join(os.tmpdir(), 'secrets-'));
    const source = new Secrets(folder);
    const remove = async (secret) => rmSync(source.where(secret));
    return {
      source,
      put: async (secret, bytes) => writeFileSync(source.where(secret), bytes),
      remove,
      makeUnreadable: async (secret) => {
        await remove(secret);
        mkdirSync(source.where(secret));
      },
      close: async () => rmSync(folder, { recursive: true }),
    };
  });
  console.log(`holds: ${name}`);
}

const root = path.resolve(process.argv[2] ?? '.');
const settings = resolveSettings({ flags: { space: 'main', root }, env: {} });
const recorded = resolveMesh(settings); // which brokers, over which transport
const secrets = new Secrets(path.join(root, '.cotal', 'space.6d61696e')); // renewed by the manager of `up`

const delivery = await startDelivery({
  settings,
  log: createLogger({ space: settings.space, level: 'warn' }),
  mesh: {
    ...recorded,
    delivery: () => secrets.get('delivery'), // asked at every connect
    vault: () => secrets.get('delivery-vault'),
    membershipFeed: () => secrets.get('membership-rw'),
    secrets,
    where: (name) => secrets.where(name === 'vault' ? 'delivery-vault' : name),
  },
});
const stopped = new Promise((ok) => process.once('SIGINT', ok).once('SIGTERM', ok));
console.log(`serving as ${delivery.incarnation}: ${delivery.status().state}`);

const why = await Promise.race([delivery.ended, delivery.drained, stopped]);
const { leaseReleased } = await delivery.close(); // takes back what is unconfirmed
if (why instanceof Error) console.log(`ended: ${why.code}`);
console.log(leaseReleased ? 'closed, the lease is free' : 'closed, the lease ends by itself');

import { accountStorage, JetStreamApi } from '@plane3/link';
import { Plane3Error, type SpaceNames } from '@plane3/protocol';
import { replicasOf, type StreamCopy, streamSpecs } from '@plane3/space';
import type { AdminLinks } from '@plane3/space/nats';
import type { MeshContext } from '../context.ts';
import { proved } from '../proved.ts';
import { diskRoom, roomsOf } from '../store-room.ts';

type Account = StreamCopy['account'];

/** The head is of before the copy, whose file is packed: either may say too little. */
const bytesOf = (s: StreamCopy): number =>
  Math.max(Number(s.head.state['bytes'] ?? 0), s.bytes) + (s.later?.bytes ?? 0);

/** To put these back into an account: what the broker reserves there for bounded streams counts too. */
export function bytesNeeded(
  names: SpaceNames,
  copies: readonly StreamCopy[],
  account: Account,
): number {
  const own = copies.filter((s) => s.account === account);
  const reserved = streamSpecs(names)
    .filter((s) => s.account === account)
    .reduce((sum, s) => sum + Math.max(0, s.config.max_bytes), 0);
  const replicas = Math.max(0, ...own.map(replicasOf));
  return replicas * own.reduce((sum, s) => sum + bytesOf(s), reserved);
}

/**
 * The broker says that a copy does not fit only when what it replaces is deleted.
 *
 * @param freedBytes what that deletion will give each account
 * @throws Plane3Error `resource-exhausted`
 */
export async function requireRoom(
  mesh: MeshContext,
  links: AdminLinks,
  copies: readonly StreamCopy[],
  freedBytes: Readonly<Record<Account, number>>,
): Promise<void> {
  const agents = proved(await accountStorage(new JetStreamApi(await links.get('operator'))));
  const vault = proved(await accountStorage(new JetStreamApi(await links.get('operator-vault'))));
  for (const room of [...roomsOf(mesh, agents, vault), ...diskRoom(mesh)]) {
    const { name, usedBytes, maxBytes, accounts = [] } = room;
    if (!copies.some((s) => accounts.includes(s.account))) continue;
    let lackingBytes = usedBytes - maxBytes;
    for (const a of accounts) lackingBytes += bytesNeeded(mesh.names, copies, a) - freedBytes[a];
    if (lackingBytes <= 0) continue;
    throw new Plane3Error('resource-exhausted', {
      detail: `${name} lacks ${Math.ceil(lackingBytes / 2 ** 20)} MiB for the backup: nothing was changed`,
      help:
        mesh.record.broker === 'external'
          ? 'have the limit of that account raised at the broker, then try again'
          : 'make room on the disk and try again with the broker stopped; or take a larger disk: cotal restore DIR --root OTHER',
    });
  }
}

// A store that was copied as files, elsewhere or back over itself, goes its own way like one that is restored (ADR 83).
import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { incarnationMark, incarnationOf, JetStreamApi } from '@plane3/link';
import { KEPT_ROLES, streamSpecs, writePrivateFile } from '@plane3/space';
import { type MeshContext, withAdmin } from '../context.ts';
import { proved } from '../proved.ts';
import { forkMark } from './forks.ts';

const PROFILE = { space: 'provisioner', vault: 'provisioner-vault' } as const;

/** No program that copies a file can give it that time. */
const changedNs = (file: string): string =>
  String(statSync(file, { bigint: true, throwIfNoEntry: false })?.ctimeNs);

/**
 * Notes a fork in the streams of an own broker, if its folder is a copy. A note too many, as after a `chown`,
 * refuses no backup of this mesh.
 */
export async function noteIfCopied(mesh: MeshContext, hasBrokerStarted: boolean): Promise<void> {
  if (mesh.record.broker !== 'own') return;
  const seal = path.join(mesh.paths.brokerFolder, 'seal');
  const sealedAt = `${seal}.time`;
  const isCopy = existsSync(sealedAt) && readFileSync(sealedAt, 'utf8') !== changedNs(seal);
  if (isCopy) await noteFork(mesh);
  // Anew for each start: a program that copies only what differs has to bring the old one back too.
  if (!isCopy && !hasBrokerStarted) return;
  writePrivateFile(seal, crypto.randomUUID());
  writePrivateFile(sealedAt, changedNs(seal));
}

const noteFork = (mesh: MeshContext): Promise<void> =>
  withAdmin(mesh, async (links) => {
    for (const { account, role, config } of streamSpecs(mesh.names)) {
      if (!KEPT_ROLES[account].includes(role)) continue;
      const api = new JetStreamApi(await links.get(PROFILE[account]));
      const info = proved(await api.streamInfo(config.name));
      const metadata = {
        ...info.config.metadata,
        ...incarnationMark(incarnationOf(info)),
        ...forkMark(info.config, info.state.last_seq),
      };
      proved(await api.call(`STREAM.UPDATE.${config.name}`, { ...info.config, metadata }));
    }
  });

// A store that was copied as files, elsewhere or back over itself, goes its own way like one that is restored (ADR 83).
import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { incarnationMark, incarnationOf, JetStreamApi } from '@plane3/link';
import { KEPT_ROLES, streamSpecs, writePrivateFile } from '@plane3/space';
import { type MeshContext, withAdmin } from '../context.ts';
import { proved } from '../proved.ts';
import { forkMark } from './forks.ts';

const sealOf = ({ paths }: MeshContext): string => path.join(paths.brokerFolder, 'seal');
const timeFileOf = (mesh: MeshContext): string => `${sealOf(mesh)}.time`;

/** No program that copies a file can give it that time. */
const changedNs = (mesh: MeshContext): string =>
  String(statSync(sealOf(mesh), { bigint: true, throwIfNoEntry: false })?.ctimeNs);

function seal(mesh: MeshContext): void {
  writePrivateFile(sealOf(mesh), crypto.randomUUID());
  writePrivateFile(timeFileOf(mesh), changedNs(mesh));
}

/** For a store that no `up` has made. */
export function sealIfNew(mesh: MeshContext): void {
  if (mesh.record.broker === 'own' && !existsSync(timeFileOf(mesh))) seal(mesh);
}

/** Notes a fork in the streams of an own broker, if its folder is a copy; or seems one, as after a `chown`. */
export async function noteIfCopied(mesh: MeshContext, hasBrokerStarted: boolean): Promise<void> {
  if (mesh.record.broker !== 'own') return;
  const file = timeFileOf(mesh);
  const isCopy = existsSync(file) && readFileSync(file, 'utf8') !== changedNs(mesh);
  if (isCopy) await noteFork(mesh);
  // Anew for each start: a program that copies only what differs has to bring the old one back too.
  if (isCopy || hasBrokerStarted) seal(mesh);
}

const noteFork = (mesh: MeshContext): Promise<void> =>
  withAdmin(mesh, async (links) => {
    for (const { account, role, config } of streamSpecs(mesh.names)) {
      if (!KEPT_ROLES[account].includes(role)) continue;
      const api = new JetStreamApi(await links.provisionerOf(account));
      const info = proved(await api.streamInfo(config.name));
      const metadata = {
        ...info.config.metadata,
        ...incarnationMark(incarnationOf(info)),
        ...forkMark(info.config, info.state.last_seq),
      };
      proved(await api.call(`STREAM.UPDATE.${config.name}`, { ...info.config, metadata }));
    }
  });

import path from 'node:path';
import { findBroker, folderIdOf } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import { meshOfBrokerConfig, readMeshRecord, type SpacePaths, spacePaths } from '@plane3/space';
import { strangerOf } from './broker-look.ts';
import { isMadeHere } from './context.ts';
import { quoted } from './hints.ts';

/**
 * A root that was copied or moved has the keys and the address of a broker whose store lies elsewhere. What a verb
 * did through it would be acknowledged, and be missing here; a restore would destroy the original's (ADR 81).
 */

/** They find out by themselves who has the address, or take another, or call no broker. */
const BESIDE_STRANGER = ['up', 'down', 'restore', 'doctor', 'status', 'check', 'logs', 'service'];

/** Why that verb must not run in this root; `undefined`: it may. */
export async function otherRootRefusal(
  root: string,
  space: string,
  verb: string,
): Promise<Plane3Error | undefined> {
  const paths = spacePaths(root, space);
  const idIn = (some: string) => folderIdOf(spacePaths(some, space).brokerFolder);
  const [found, ours] = await Promise.all([findBroker(paths.brokerPid), idIn(root)]);
  if (found.kind !== 'running') {
    const other = BESIDE_STRANGER.includes(verb) ? null : await strangersRoot(paths, space);
    return other === null || (await idIn(other)) === ours ? undefined : copy(other);
  }
  const { pid, configFile, configFolderId } = found.record;
  const other = meshOfBrokerConfig(configFile)?.root;
  // A folder that is gone, or not ours to read, the verb tells in its own way.
  if (other === undefined || (other === root && ours === undefined)) return undefined;
  // Also as that process sees it: a container may have this very folder under another name.
  const byPath = await Promise.all([other, path.join(`/proc/${pid}/root`, other)].map(idIn));
  const theirs = configFolderId ?? byPath.find((id) => id !== undefined);
  // A broker opens its files by their paths.
  if (theirs !== undefined && byPath.includes(theirs))
    return theirs === ours ? undefined : copy(other);
  if (verb === 'down') return undefined;
  return new Plane3Error('failed-precondition', {
    detail: `the mesh was moved from ${other} while it ran, and what its broker takes may be lost`,
    help: 'start it anew: cotal down && cotal up',
  });
}

async function strangersRoot(paths: SpacePaths, space: string): Promise<string | null> {
  const record = isMadeHere({ paths }) ? readMeshRecord(paths.root, space) : undefined;
  return record?.broker === 'own' ? (await strangerOf({ record })).root : null;
}

const copy = (other: string): Plane3Error =>
  new Plane3Error('failed-precondition', {
    detail: `the broker at this mesh's address is that of ${other}`,
    help: `if that mesh is meant, add --root ${quoted(other)}; else stop it first: cotal down --root ${quoted(other)}`,
  });

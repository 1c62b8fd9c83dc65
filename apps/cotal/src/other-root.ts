import { statSync } from 'node:fs';
import path from 'node:path';
import { findBroker } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import { readMeshRecord, type SpacePaths, spacePaths } from '@plane3/space';
import { rootOfConfig, strangerOf } from './broker-look.ts';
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
  const found = await findBroker(paths.brokerPid);
  if (found.kind !== 'running') {
    const other = BESIDE_STRANGER.includes(verb) ? null : await strangersRoot(paths, space);
    return other === null || isSameMesh(paths, spacePaths(other, space)) ? undefined : copy(other);
  }
  const { pid, configFile } = found.record;
  const other = rootOfConfig(configFile);
  if (other === null || other === root) return undefined;
  // As that process sees it: a container may have this very folder under another name.
  const seen = [other, path.join(`/proc/${pid}/root`, other)].map((r) => spacePaths(r, space));
  if (seen.some((theirs) => isSameMesh(paths, theirs))) return undefined;
  const theirs = await findBroker(spacePaths(other, space).brokerPid);
  if (theirs.kind === 'running' && theirs.record.pid === pid) return copy(other);
  if (verb === 'down') return undefined;
  return new Plane3Error('failed-precondition', {
    detail: `this root was moved from ${other} while it ran, and what its broker takes may be lost`,
    help: 'start it anew: cotal down && cotal up',
  });
}

async function strangersRoot(paths: SpacePaths, space: string): Promise<string | null> {
  const record = isMadeHere({ paths }) ? readMeshRecord(paths.root, space) : undefined;
  return record?.broker === 'own' ? (await strangerOf({ record })).root : null;
}

function isSameMesh(ours: SpacePaths, theirs: SpacePaths): boolean {
  try {
    const [a, b] = [statSync(ours.brokerFolder), statSync(theirs.brokerFolder)];
    return a.dev === b.dev && a.ino === b.ino;
  } catch {
    return false;
  }
}

const copy = (other: string): Plane3Error =>
  new Plane3Error('failed-precondition', {
    detail: `the broker at this mesh's address is that of ${other}`,
    help: `work there, by --root ${quoted(other)}; or, if this one is meant, stop that one first: cotal down --root ${quoted(other)}`,
  });

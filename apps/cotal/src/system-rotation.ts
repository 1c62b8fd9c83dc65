import { proveSystemPair } from '@plane3/deliveryd';
import { thrownText } from '@plane3/protocol';
import { mint, PROFILES, type Trust, TrustStore, writeSecretFile } from '@plane3/space';
import { endStrays } from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';
import { proved } from './proved.ts';

/**
 * A new `$SYS` pair under a new signing key, on a running mesh. The broker takes both keys while the
 * pair is made, proved and put in place; then the old key goes, and whoever used it with it. Cut
 * off anywhere it is finished by being called again. Callers hold the mesh's lock.
 */
export async function rotatePair(
  mesh: MeshContext,
): Promise<{ readonly observer: string; readonly evictor: string }> {
  const store = new TrustStore(mesh.root);
  // A new token wakes consumers that aim at `$SYS` (ADR 104). Whatever this answers, a stolen key has to go.
  await withAdmin(mesh, endStrays).catch(() => {});
  const both = store.beginRotation(mesh.space, 'system');
  await push(mesh, both, both);
  const next = both.rotated('system');
  const { names, paths, servers, transport } = mesh;
  const { credentialLifetimeMs = Infinity } = mesh.record;
  const make = (profile: 'membership-observer' | 'connection-evictor') =>
    mint({
      trust: next,
      names,
      profile,
      args: {},
      lifetimeMs: Math.min(PROFILES[profile].lifetimeMs, credentialLifetimeMs),
    });
  const observer = await make('membership-observer');
  const evictor = await make('connection-evictor');
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
  await proveSystemPair({
    servers,
    transport,
    account: next.accountKey('space'),
    observer: bytes(observer.creds),
    evictor: bytes(evictor.creds),
  });
  writeSecretFile(paths.credential('membership-observer'), observer.creds);
  writeSecretFile(paths.credential('connection-evictor'), evictor.creds);
  await store.finishRotation(mesh.space, 'system', (only) => push(mesh, only, next));
  return { observer: observer.userKey, evictor: evictor.userKey };
}

/** What a killed `creds rotate-sys` has left: two keys that count. Fails as a note, not as a fault. */
export async function finishRotation(mesh: MeshContext): Promise<void> {
  if (!new TrustStore(mesh.root).open(mesh.space).isRotating('system')) return;
  try {
    await rotatePair(mesh);
    mesh.out.note('the change of the $SYS key had been cut off: it is finished');
  } catch (e) {
    const why = thrownText(e);
    mesh.out.note(`the change of the $SYS key was cut off (${why}): cotal creds rotate-sys`);
  }
}

/** `as`: who signs the connection over which it is told; its key must outlive the change. */
const push = (mesh: MeshContext, trust: Trust, as: Trust): Promise<void> =>
  withAdmin(mesh, async (links) => proved(await links.push('system', trust)), as);

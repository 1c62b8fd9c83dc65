import { ERRORS, Plane3Error } from '@plane3/protocol';
import { TrustStore } from '@plane3/space';
import { type MeshContext, requireAuth } from './context.ts';
import { renewStanding, standingStates } from './credentials.ts';
import { Holder } from './holder.ts';
import { inTurn } from './mesh-lock.ts';
import { ago, isoOf, printable } from './output.ts';
import { refusalOf } from './refusal.ts';
import { ADOPT_DEADLINE_MS, lastReport, writtenForDaemon } from './renewal.ts';
import { managerPart } from './status.ts';
import { rotatePair } from './system-rotation.ts';
import { table } from './table.ts';

/** Expiry of each standing credential and who renews them; exit 3 when something is not in order. */
export async function listCreds(mesh: MeshContext): Promise<number> {
  requireAuth(mesh, 'a standing credential');
  const nowMs = Date.now();
  const all = await standingStates(mesh, nowMs);
  // A manager that ended has left its last word, which may be that all is well.
  const manager = await managerPart(mesh);
  const report = manager.state === 'serving' ? lastReport(mesh) : undefined;
  const reason = manager.state === 'serving' ? report?.reason : manager.reason;
  const value = {
    credentials: all.map((c) => ({
      name: c.name,
      state: c.state,
      expires_at: isoOf(c.expiresAtMs),
      renews_at: isoOf(c.renewAtMs),
      file: mesh.paths.credential(c.name),
    })),
    renewal: {
      state: report?.state ?? 'unknown',
      reason: reason ?? null,
      as_of: isoOf(report?.asOf),
    },
    as_of: isoOf(nowMs),
  };
  const left = (ms: number | undefined): string =>
    ms === undefined ? '' : ms > nowMs ? `in ${ago(ms - nowMs)}` : `${ago(nowMs - ms)} ago`;
  mesh.out.asOf(nowMs, `the files in ${mesh.paths.credentialsFolder}`);
  mesh.out.data(value, () =>
    [
      table(
        ['credential', 'state', 'ends'],
        all.map((c) => [c.name, c.state, left(c.expiresAtMs)]),
      ),
      `renewal: ${value.renewal.state}${reason ? ` (${printable(reason)})` : ''}`,
    ].join('\n'),
  );
  const isWell = all.every((c) => c.state === 'fresh' || c.state === 'due');
  return isWell && report?.state === 'owner' ? 0 : ERRORS['not-serving'].exitCode;
}

/** Whether the daemon has in force what lies in this root; `null`: there is none to ask. */
async function adopt(mesh: MeshContext): Promise<true | null> {
  const holder = await Holder.open(mesh, 'manager');
  try {
    const answer = await holder.callAny('reload-creds', {}, ADOPT_DEADLINE_MS);
    if (answer === undefined) return null;
    if (!answer.ok) throw refusalOf(answer);
    const written = writtenForDaemon(mesh);
    const kept = answer.data.credentials.find(
      (c) => c.state === 'kept' || !written.includes(c.fingerprint ?? ''),
    );
    if (kept === undefined) return true;
    throw new Plane3Error('credential-refused', {
      detail: `signed, and not taken up by the daemon: ${kept.where}: ${kept.reason ?? 'another store'}`,
      help:
        kept.state === 'kept'
          ? 'the next daemon takes them: cotal down --keep-broker && cotal up'
          : `copy them there from ${mesh.paths.credentialsFolder}, or start the daemon on those files`,
    });
  } finally {
    await holder.close();
  }
}

/** Signs every standing credential again at once, and has the daemon take its own up. */
export async function renewCreds(mesh: MeshContext): Promise<void> {
  requireAuth(mesh, 'a standing credential');
  const renewed = await inTurn(mesh, async () => {
    const trust = new TrustStore(mesh.root).open(mesh.space);
    const { names, paths } = mesh;
    return renewStanding({ trust, names, paths, nowMs: Date.now(), force: true });
  });
  const adopted = await adopt(mesh);
  mesh.out.data({ renewed, adopted }, () =>
    [
      `renewed: ${renewed.join(', ')}`,
      adopted === null ? 'no daemon runs that could take them up' : 'in force at the daemon',
    ].join('\n'),
  );
}

/** See {@link rotatePair}. */
export async function rotateSystem(mesh: MeshContext): Promise<void> {
  requireAuth(mesh, 'the $SYS pair');
  const pair = await inTurn(mesh, () => rotatePair(mesh));
  mesh.out.data(pair, () => 'the $SYS pair is new; what the old key has signed is refused');
}

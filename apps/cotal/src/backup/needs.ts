// What a broker would refuse only when the streams that the copies replace are deleted (ADR 83).
import type { Link } from '@plane3/link';
import { atLeast, Plane3Error } from '@plane3/protocol';
import {
  type CopyNeeds,
  failureIn,
  type MeshRecord,
  needsOf,
  PAYLOAD_BYTES_MAX_DEFAULT,
  piecesOf,
  type StreamCopy,
} from '@plane3/space';

export type Needs = ReadonlyMap<StreamCopy, CopyNeeds | undefined>;

export const readNeeds = (folder: string, copies: readonly StreamCopy[]): Needs =>
  new Map(copies.map((s) => [s, needsOf(piecesOf(folder, s))]));

/** The `max_payload` of a broker that takes all of them. */
export const payloadBytesFor = (needs: Needs): number =>
  Math.max(PAYLOAD_BYTES_MAX_DEFAULT, ...[...needs.values()].map((n) => n?.payloadBytesMin ?? 0));

/** An earlier `cotal backup` took such a copy for whole. Throws `failed-precondition`. */
export function requireFinished(folder: string, copies: readonly StreamCopy[]): void {
  for (const s of copies) {
    const failure = failureIn(piecesOf(folder, s));
    if (failure !== undefined)
      throw new Plane3Error('failed-precondition', {
        detail: `the broker gave the copy of ${s.name} up (${failure}): no stream was changed`,
        help: 'take another backup',
      });
  }
}

/** @throws Plane3Error `failed-precondition` */
export function requireTaken(
  link: Pick<Link, 'serverVersion' | 'maxPayload'>,
  broker: MeshRecord['broker'],
  needs: Needs,
  copies: readonly StreamCopy[],
): void {
  for (const s of copies) {
    const { versionMin = '0.0.0', payloadBytesMin = 0 } = needs.get(s) ?? {};
    if (!atLeast(link.serverVersion, versionMin))
      throw new Plane3Error('failed-precondition', {
        detail: `nats-server ${link.serverVersion} cannot read the copy of ${s.name}: no stream was changed`,
        help:
          broker === 'own'
            ? `name one of ${versionMin} or newer in NATS_SERVER_BIN, and try again with the broker stopped`
            : `have the broker upgraded to ${versionMin} or newer, then try again`,
      });
    if (link.maxPayload < payloadBytesMin)
      throw new Plane3Error('failed-precondition', {
        detail: `${s.name} has a message of ${payloadBytesMin} bytes, and the broker takes back ${link.maxPayload} at most: no stream was changed`,
        help:
          broker === 'own'
            ? 'stop the broker, so that the restore starts one that takes it: cotal down'
            : `have its max_payload raised to ${payloadBytesFor(needs)} for this restore, then try again`,
      });
  }
}

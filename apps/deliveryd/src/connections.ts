import { type Link, Publisher, within } from '@plane3/link';
import { bucketStream, type Plane3Error, type SpaceNames } from '@plane3/protocol';
import type { Logger } from './log.ts';
import type { Mesh, MeshCredential } from './mesh.ts';
import { PresenceFollower } from './presence.ts';
import { StandingLinks } from './standing-links.ts';

/** For the removal of its consumer, which otherwise the broker does a while later. */
const PRESENCE_STOP_MAX_MS = 250;

/**
 * The daemon's connections. Reads and writes of the lease have one of their own, so that a renewal
 * never queues behind a fan-out; so has the schedule writer, which is a lodger.
 */
export interface Connections {
  /** Space account: posts, hand-over, endpoint. */
  readonly space: Link;
  /** Vault: inbox, members, rights, records. */
  readonly vault: Link;
  /** Vault, for the lease alone. */
  readonly lease: Link;
  /** On one more, which an agent can have cut off: `broken`, `losses` and `allStand` leave that out. */
  readonly presence: PresenceFollower;
  /** Opens further ones, and keeps all of them under a good credential. */
  readonly standing: StandingLinks;
  readonly spaceWrites: Publisher;
  readonly vaultWrites: Publisher;
  /** What the broker does not deliver any more although it had accepted it, on any of them. */
  deafTo(): readonly string[];
  /** One of them is lost at this moment. */
  readonly broken: boolean;
  /** What about a credential keeps one of them away. */
  credentialTrouble(): Plane3Error | undefined;
  /** How often one of them was lost. */
  readonly losses: number;
  /** Answers at once, or when those that are lost are back; never if that is never. */
  allStand(): Promise<void>;
  close(): Promise<void>;
}

export async function openConnections(
  mesh: Mesh,
  { streams, buckets }: SpaceNames,
  log: Logger,
  orStopped: <T>(step: Promise<T>) => Promise<T>,
): Promise<Connections> {
  const lost = new Set<string>();
  const waiting: (() => void)[] = [];
  let losses = 0;
  const opened: Link[] = [];
  const standing = new StandingLinks(mesh, log);
  const open = async (
    name: string,
    credential: MeshCredential,
    needed: string[],
  ): Promise<Link> => {
    const opening = standing.open(name, credential, needed, { delivers: true });
    // A dial of the host's may never end.
    const link = await orStopped(opening).catch((e: unknown) => {
      opening.then(
        (late) => late.close(),
        () => {},
      );
      throw e;
    });
    opened.push(link);
    return link;
  };
  const vital = async (name: string, credential: MeshCredential, needed: string[]) => {
    const link = await open(name, credential, needed);
    link.onLost(() => {
      losses++;
      lost.add(name);
    });
    link.onRestored(() => {
      lost.delete(name);
      if (lost.size === 0) for (const told of waiting.splice(0)) told();
    });
    return link;
  };
  try {
    const ofRows = [buckets.acl, buckets.members, buckets.channels, buckets.state].map(
      bucketStream,
    );
    const vault = await vital('vault', 'vault', [streams.inbox, streams.dead, ...ofRows]);
    const lease = await vital('lease', 'vault', [bucketStream(buckets.lease)]);
    const space = await vital('space', 'delivery', [streams.chat, streams.dlv, streams.acks]);
    const presence = new PresenceFollower(
      await open('presence', 'delivery', [bucketStream(buckets.presence)]),
      buckets.presence,
    );
    const spaceWrites = new Publisher(space);
    const vaultWrites = new Publisher(vault);
    return {
      space,
      vault,
      lease,
      presence,
      standing,
      spaceWrites,
      vaultWrites,
      deafTo: () => opened.flatMap((l) => l.deafTo),
      get broken() {
        return lost.size > 0;
      },
      credentialTrouble: () => opened.map((l) => l.credentialTrouble).find((e) => e !== undefined),
      get losses() {
        return losses;
      },
      allStand: () =>
        lost.size === 0 ? Promise.resolve() : new Promise((told) => void waiting.push(told)),
      close: async () => {
        standing.stop();
        for (const p of [spaceWrites, vaultWrites]) p.close();
        await within(PRESENCE_STOP_MAX_MS, presence.view.stop());
        await Promise.all(opened.map((l) => l.close()));
      },
    };
  } catch (e) {
    standing.stop();
    await Promise.all(opened.map((l) => l.close()));
    throw e;
  }
}

import {
  type ErrorCode,
  isPlane3Error,
  type Lifecycle,
  type Outcome,
  samePrincipal,
} from '@plane3/protocol';
import { type Trust, TrustStore } from '@plane3/space';
import { type AdminLinks, Agents, unheardBrokers, wasClosedUnflushed } from '@plane3/space/nats';
import { agentFiles, type MeshContext, withAdmin } from './context.ts';
import { connectedKeys, issuedKeys, readFiled } from './issued-keys.ts';
import { skippedText } from './missing-durables.ts';
import { proved } from './proved.ts';
import { syncStore } from './unsynced.ts';

/** These can come between two steps: each has a connection of its own, and the row may be refused. */
const OF_ANY_STEP: readonly ErrorCode[] = [
  'broker-unreachable',
  'conflict',
  'credential-refused',
  'credential-unreadable',
  'failed-precondition',
  'store-full',
  'transport-refused',
];

/** It knows the keys in the files of this root, too, and those that are connected. */
export const revokerOf = (mesh: MeshContext, links: AdminLinks): Agents =>
  new Agents(links, {
    onSkip: (agent) => mesh.out.warn(skippedText(agent)),
    issuedTo: async (who) => {
      const isOwn = (x: { readonly lifecycle: Lifecycle }) => samePrincipal(x.lifecycle, who);
      const filed = issuedKeys(await readFiled(agentFiles(mesh).filter(isOwn)), (what) =>
        mesh.out.warn(`${what}: that is not revoked, and whoever has read the file has it`),
      );
      const connected = await connectedKeys(links, (why) =>
        mesh.out.warn(
          `not all connections were listed (${why}): a key that neither the agent's row nor its file names is missed`,
        ),
      );
      return [...filed, ...connected.filter(isOwn)];
    },
  });

const systemKeyOf = (trust: Trust): string => trust.signer('system').getPublicKey();
const isRotatedSince = ({ root, space }: MeshContext, then: Trust): boolean =>
  systemKeyOf(new TrustStore(root).open(space)) !== systemKeyOf(then);

/** The act is done, and its new key is not given out yet: nothing here fails it. */
async function warnOfUnheard({ out }: MeshContext, links: AdminLinks): Promise<void> {
  const unheard = await unheardBrokers(links).catch(() => undefined);
  if (unheard?.kind !== 'done' || unheard.value.size === 0) return;
  out.warn(
    `no answer of ${[...unheard.value.keys()].join(', ')}: a read of history there, or a pull that the old key begins there, may give out messages until the manager ends it, some seconds after that broker is back`,
  );
}

/** The same. `before`: the keys that were revoked already, whose closed connections may be long gone. */
async function warnOfUnflushed(
  { out, record }: MeshContext,
  links: AdminLinks,
  before: ReadonlySet<string>,
): Promise<void> {
  const keys = links.trust.revokedKeys().filter((key) => !before.has(key));
  const told = await Promise.all(keys.map((key) => wasClosedUnflushed(links, key)));
  if (!told.some((o) => o.kind === 'done' && o.value)) return;
  const restart = record.broker === 'own' ? '' : 'restart the broker, and then ';
  out.warn(
    `a connection of the revoked key was behind with its reading, and the broker does what that sends until all is written to it: it can post, and in some cases read, for minutes. If the agent is hostile, ${restart}run: cotal down && cotal up`,
  );
}

/** An act that revokes keys. Nobody finishes one that failed, though the list of agents may look as if. */
export async function revoking<T>(
  mesh: MeshContext,
  act: (agents: Agents, links: AdminLinks) => Promise<Outcome<T>>,
): Promise<T> {
  let signedBy: Trust | undefined;
  const once = () =>
    withAdmin(mesh, async (links) => {
      signedBy = links.trust;
      const before = new Set(links.trust.revokedKeys());
      const result = proved(await act(revokerOf(mesh, links), links));
      await warnOfUnheard(mesh, links);
      await warnOfUnflushed(mesh, links, before).catch(() => undefined);
      return result;
    });
  try {
    return await once().catch((e: unknown) => {
      // A rotation beside it has ended the connection that pushes.
      if (isPlane3Error(e) && signedBy !== undefined && isRotatedSince(mesh, signedBy))
        return once();
      throw e;
    });
  } catch (e) {
    if (isPlane3Error(e) && OF_ANY_STEP.includes(e.code))
      mesh.out.warn(
        'it may be half done, with the old key still valid or no new one given: repeat this command after the repair',
      );
    throw e;
  } finally {
    syncStore(mesh);
  }
}

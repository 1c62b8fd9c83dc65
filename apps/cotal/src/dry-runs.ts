import { Plane3Error } from '@plane3/protocol';
import { ask } from './ask.ts';
import { localAgent, localPrincipal, type MeshContext, requireAuth, withAdmin } from './context.ts';
import { lettersOf } from './entry-verbs.ts';
import { lookAtSeats } from './holder.ts';
import { proved } from './proved.ts';
import { revokerOf } from './revoking.ts';
import { seatText } from './seat.ts';
import { unservedShard } from './shards.ts';

/** What a verb that destroys would do, from the same lists that it works on; nothing is changed. */

export async function wouldRetire(mesh: MeshContext, actor: string): Promise<void> {
  const member = localAgent(actor);
  const who = localPrincipal(actor);
  const own = await withAdmin(mesh, async (l) => proved(await revokerOf(mesh, l).lives(who)));
  if (own.length === 0) throw new Plane3Error('agent-unknown', { detail: member });
  const living = own.filter((a) => a.row.retiredAt === undefined);
  const { members } = await ask(mesh, 'pending', { member });
  const stored = members.flatMap((m) => [m.pending, ...Object.values(m.withheld)]);
  const entries = stored.reduce((sum, n) => sum + n, 0);
  const value = {
    principal: member,
    would_retire: living.map((a) => a.lifecycle.uid),
    credentials: living.reduce((sum, a) => sum + a.row.keys.length, 0),
    entries,
    dead_letters: (await lettersOf(mesh, { member: actor })).length,
  };
  mesh.out.data(value, () =>
    living.length === 0
      ? `${actor}: retired already, nothing to do`
      : `${actor}: would retire ${value.would_retire.join(', ')}, revoke ${value.credentials} credentials and dispose of ${entries} entries, ${value.dead_letters} dead letters and the direct messages to it`,
  );
}

export async function wouldDrain(mesh: MeshContext): Promise<void> {
  requireAuth(mesh, 'drain');
  let unconfirmed = 0;
  const looks = await lookAtSeats(mesh);
  for (const [shard, { status, seat }] of looks.entries()) {
    if (seat.kind === 'nobody' && looks.length > 1) throw unservedShard(shard);
    if (status === undefined) throw new Plane3Error('not-serving', { detail: seatText(seat) });
    unconfirmed += status.parts['reader']?.counters?.['handed_over_now'] ?? 0;
  }
  mesh.out.data(
    { unconfirmed },
    () => `would wait for ${unconfirmed} unconfirmed copies, then stop`,
  );
}

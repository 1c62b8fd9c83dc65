import { CHANNEL_DEFAULTS_KEY, type DeliveryClass, Plane3Error } from '@plane3/protocol';
import { listChannels, setChannel } from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';
import { Holder, SETTLE_DEADLINE_MS } from './holder.ts';
import { requireChannel } from './member-verbs.ts';
import { proved } from './proved.ts';
import { table } from './table.ts';
import { syncStore } from './unsynced.ts';

export async function channelSet(
  mesh: MeshContext,
  channel: string,
  deliveryClass: DeliveryClass,
): Promise<void> {
  if (channel !== CHANNEL_DEFAULTS_KEY) requireChannel(channel);
  const set = await withAdmin(mesh, async (l) =>
    proved(await setChannel(l, channel, { deliveryClass })),
  );
  await confirmSeen(mesh, set.revision).finally(() => syncStore(mesh));
  const changed = set.before?.deliveryClass !== deliveryClass;
  const value = { channel, class: deliveryClass, revision: set.revision, changed };
  mesh.out.data(value, () =>
    changed
      ? `${channel} is ${deliveryClass}`
      : `${channel} was ${deliveryClass} already, nothing changed`,
  );
}

/**
 * A daemon hears of posts and of classes on two connections: until it has seen this one it copies
 * by the other, for no member or for no mention. Whoever takes a lease later reads the class before
 * any post.
 */
async function confirmSeen(mesh: MeshContext, revision: number): Promise<void> {
  const args = { bucket: mesh.names.buckets.channels, revision };
  const holder = await Holder.open(mesh);
  try {
    const answers = await Promise.all(
      Array.from({ length: await holder.shards() }, (_, shard) =>
        holder.call('settled', args, SETTLE_DEADLINE_MS, shard),
      ),
    );
    const failures = answers.filter((answer) => answer?.ok === false);
    const refusal = failures.find(({ code }) => code !== 'deadline-exceeded');
    if (refusal !== undefined)
      throw new Plane3Error('not-serving', {
        detail: `class recorded, daemon not confirmed (${refusal.message})`,
        help: 'look why it does not answer, then set the class again: cotal status',
      });
    if (failures.length > 0)
      throw new Plane3Error('deadline-exceeded', {
        detail: 'class recorded, daemon not confirmed yet',
        help: 'posts may not be held until it is, so set the class again; if that does not help: cotal status',
      });
  } finally {
    await holder.close();
  }
}

export async function channelList(mesh: MeshContext): Promise<void> {
  const rows = await withAdmin(mesh, async (l) => proved(await listChannels(l)));
  const value = rows.map((r) => ({
    channel: r.channel,
    class: r.config.deliveryClass ?? null,
    description: r.config.description ?? null,
    is_default: r.channel === CHANNEL_DEFAULTS_KEY,
  }));
  mesh.out.data(value, () =>
    table(
      ['channel', 'class', 'description'],
      value.map((r) => [r.channel, r.class ?? 'as the defaults say', r.description ?? '']),
    ),
  );
}

import {
  earlierLivesOf,
  incarnationOf,
  JetStreamApi,
  newLifeMark,
  type StreamInfo,
} from '@plane3/link';
import { streamIncarnation } from '@plane3/protocol';
import { cursorsOf } from './backup/cursors.ts';
import type { Cursor } from './backup/plan.ts';
import { type MeshContext, withAdmin } from './context.ts';
import { proved } from './proved.ts';

/**
 * A machine that loses power may keep the copies of its last posts, and not the posts. Their sequences
 * go to other posts then, which by the old cursor would be owed to nobody: no daemon begins on such a
 * stream. Behind what is left it counts as another one from here on, so that nothing more is lost and
 * nobody gets again what was copied.
 */
export const goOnBehindLostEnd = (mesh: MeshContext): Promise<void> =>
  withAdmin(mesh, async (links) => {
    const { chat } = mesh.names.streams;
    const posts = new JetStreamApi(await links.get('delivery'));
    const info = proved(await posts.streamInfo(chat));
    const incarnation = incarnationOf(info);
    const vault = new JetStreamApi(await links.get('backup-vault'));
    const cursors = (await cursorsOf(vault, mesh.names)).filter(
      (c) => c.incarnation === incarnation,
    );
    const [newest] = cursors.sort((a, b) => b.seq - a.seq);
    const left = newest === undefined ? 0 : await lastLeft(posts, info, newest);

    // A shard that is behind the others goes on from where it stands.
    const lastSeq = Math.min(left, ...cursors.map((c) => c.seq));
    const next = streamIncarnation(new Date().toISOString());
    const mark = newLifeMark(next, { incarnation, lastSeq }, ...earlierLivesOf(info));
    const config = { ...info.config, metadata: { ...info.config.metadata, ...mark } };
    const maker = new JetStreamApi(await links.get('provisioner'));
    proved(await maker.call(`STREAM.UPDATE.${chat}`, config));
    mesh.out.warn(
      `${chat} has lost its end, as by a power cut: posts up to ${newest?.seq ?? 0} were copied, and those up to ${left} are left. Members keep their copies of the others`,
    );
  });

/** The last post that is left of those up to the cursor. */
async function lastLeft(
  posts: JetStreamApi,
  { config, state }: StreamInfo,
  { seq: copied, postAtMs }: Cursor,
): Promise<number> {
  if (copied <= state.last_seq) {
    const there = proved(await posts.atSeq(config.name, copied));
    // What is gone came behind it.
    if (postAtMs === undefined || there === undefined) return copied;
    if (Date.parse(there.time) === postAtMs) return copied;
  }
  // Nobody can tell old from new: better once more than never.
  if (postAtMs === undefined) return 0;
  // Whatever was posted since is younger than all that was copied. It may be the posts of a night.
  let [left, young] = [0, state.last_seq + 1];
  while (young - left > 1) {
    const middle = Math.floor((left + young) / 2);
    const post = proved(await posts.nextOf(config.name, '>', middle));
    if (post !== undefined && Date.parse(post.time) <= postAtMs) left = post.seq;
    else young = middle;
  }
  return left;
}

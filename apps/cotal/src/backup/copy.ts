// The copies of the streams of a running mesh. None is of one moment by itself: ADR 56.
import { createHash } from 'node:crypto';
import { closeSync, fsyncSync, openSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cursorMessages } from '@plane3/deliveryd';
import { incarnationOf, JetStreamApi } from '@plane3/link';
import { done, type Outcome, Plane3Error, unknown } from '@plane3/protocol';
import {
  type BackupFile,
  failureIn,
  KEPT_ROLES,
  piecesOf,
  REPLAYED_ROLES,
  RESTORING,
  type StreamCopy,
  type StreamRole,
  streamSpec,
  streamSpecs,
  TIMER_ROLES,
} from '@plane3/space';
import {
  type AdminLinks,
  copyOut,
  endSilentWalks,
  readLaterRows,
  requireWhole,
  savedRow,
} from '@plane3/space/nats';
import type { MeshContext } from '../context.ts';
import { proved } from '../proved.ts';

/** Of a copy that broke off, and of one whose rows changed meanwhile. */
const ATTEMPTS_MAX = 5;
/** A broker that copies is slow to answer. */
const ANSWER_WAIT_MS = 15_000;
const PROFILE = { space: 'backup', vault: 'backup-vault' } as const;
/** Small and seldom written; and when a channel's row was stored decides which posts are held. */
const STILL_ROLES: readonly StreamRole[] = ['acl', 'channels'];
/**
 * Elsewhere whoever needs a consumer makes it anew, and from 2.15 a single one can fail every copy, or every restore
 * of it: an agent's (ADR 84), or one whose broker is away.
 */
const WITH_CONSUMERS: readonly StreamRole[] = ['dm', 'task', ...TIMER_ROLES];

export interface Draft {
  readonly out: MeshContext['out'];
  readonly links: AdminLinks;
  readonly folder: string;
  /** Throws when there is too little. */
  readonly requireRoom: () => void;
  /** Those of direct messages and tasks: no broker takes back one that an agent has set far beyond the end. */
  readonly mendDurables: () => Promise<unknown>;
}

/**
 * Rights come after the posts, so that no post is there without what shut somebody out of it; and after
 * the notes of how far they were seen, or a daemon would miss some.
 */
export async function copyAll(d: Draft): Promise<StreamCopy[]> {
  const copies = await untilStill(d, 'memberships', () => copyPosts(d));
  for (const role of [...KEPT_ROLES.vault, ...KEPT_ROLES.space])
    if (!copies.some((c) => c.role === role))
      copies.push(await (STILL_ROLES.includes(role) ? copyStill(d, role) : copyOne(d, role)));
  return copies;
}

/**
 * The channel stream, after all that names positions in it. Nothing if memberships changed meanwhile:
 * a leave would be missing before later posts. Nor if a dead letter went: it may be an entry again.
 */
async function copyPosts(d: Draft): Promise<StreamCopy[] | undefined> {
  const { names } = d.links;
  const api = await apiOf(d, 'vault');
  const stateOf = async (stream: string) => proved(await api.streamInfo(stream)).state;
  const lettersGone = () => stateOf(names.streams.dead).then((s) => s.last_seq - s.messages);
  const goneBefore = await lettersGone();
  const members = await copyOne(d, 'members');
  const haveMembersChanged = async () =>
    (await stateOf(members.name)).last_seq !== members.head.state.last_seq;
  const cursors = proved(await cursorMessages(api, names)).map(savedRow);
  const copies = [members, { ...(await copyOne(d, 'inbox')), cursors }, await copyOne(d, 'dead')];
  if ((await lettersGone()) !== goneBefore || (await haveMembersChanged())) return undefined;
  copies.push(await copyOne(d, 'state'), await copyOne(d, 'chat'));
  return (await haveMembersChanged()) ? undefined : copies;
}

const copyStill = (d: Draft, role: StreamRole): Promise<StreamCopy> =>
  untilStill(d, `the rows of ${role}`, async () => {
    const copy = await copyOne(d, role);
    return copy.lastSeqMax === copy.head.state.last_seq ? copy : undefined;
  });

async function untilStill<T>(d: Draft, what: string, copy: () => Promise<T | undefined>) {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const copied = await copy();
    if (copied !== undefined) return copied;
    d.out.note(`${what} changed meanwhile`);
  }
  throw new Plane3Error('conflict', {
    detail: `${what} change all the time`,
    help: 'try again when fewer agents come and go',
  });
}

/** A broker gives a copy up when it waits some seconds for us, or misses a block that was emptied meanwhile. */
async function copyOne(d: Draft, role: StreamRole): Promise<StreamCopy> {
  const { account, config } = streamSpec(streamSpecs(d.links.names), role);
  const { name } = config;
  for (let attempt = 1; ; attempt++) {
    d.out.step(`copying ${name}`);
    const o = await tryCopy(d, { account, role, name });
    if (o.kind !== 'unknown') return proved(o);
    if (attempt === ATTEMPTS_MAX)
      throw new Plane3Error('deadline-exceeded', {
        detail: `${name} was not copied in ${attempt} attempts: ${o.cause}`,
        help: 'see to a disk that fails or a broker that is away, else try again when there is less traffic; or stop the mesh and copy its folder .cotal',
      });
    d.out.note(`${name}: ${o.cause}`);
    if (TIMER_ROLES.includes(role)) await endSilentWalks(d.links, name);
  }
}

async function tryCopy(
  d: Draft,
  of: Pick<StreamCopy, 'account' | 'name'> & { readonly role: StreamRole },
): Promise<Outcome<StreamCopy>> {
  const { account, role, name } = of;
  const link = await d.links.get(PROFILE[account]);
  const api = await apiOf(d, account);
  const incarnation = incarnationOf(proved(await api.streamInfo(name)));
  // Its copy would come back as unfinished, however often it is restored.
  if (incarnation === RESTORING) requireWhole([{ ...of, lacks: [], kind: 'unfinished' }]);
  if (role === 'dm') await d.mendDurables();
  const [file, head] = await intoFile(d, `${account}.${role}.copy`, (write) =>
    copyOut(link, name, write, { withConsumers: WITH_CONSUMERS.includes(role) }),
  );
  if (head.kind !== 'done') return head;
  const failure = failureIn(piecesOf(d.folder, file));
  if (failure !== undefined) return unknown(`the copy ended with: ${failure}`);
  const { config, state } = head.value;
  const copy: StreamCopy = { ...of, ...file, incarnation, head: { config, state } };
  if (REPLAYED_ROLES.includes(role)) {
    const [rows, end] = await intoFile(d, `${account}.${role}.later`, (write) =>
      readLaterRows(api, name, state.last_seq, (r) => write(Buffer.from(`${JSON.stringify(r)}\n`))),
    );
    if (end.kind !== 'done') return end;
    copy.later = rows;
  }
  const after = await api.streamInfo(name);
  return after.kind === 'done' ? done({ ...copy, lastSeqMax: after.value.state.last_seq }) : after;
}

const apiOf = async (d: Draft, account: StreamCopy['account']): Promise<JetStreamApi> =>
  new JetStreamApi(await d.links.get(PROFILE[account]), { timeoutMs: ANSWER_WAIT_MS });

async function intoFile<T>(
  { folder, requireRoom }: Draft,
  file: string,
  fill: (write: (piece: Uint8Array) => void) => Promise<T>,
): Promise<[BackupFile, T]> {
  const fd = openSync(path.join(folder, file), 'w', 0o600);
  const hash = createHash('sha256');
  let bytes = 0;
  try {
    const filled = await fill((piece) => {
      requireRoom();
      writeFileSync(fd, piece);
      hash.update(piece);
      bytes += piece.length;
    });
    fsyncSync(fd);
    return [{ file, bytes, sha256: hash.digest('hex') }, filled];
  } finally {
    closeSync(fd);
  }
}

import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';
import { takeStartLock } from '@plane3/broker';
import { incarnationOf, JetStreamApi } from '@plane3/link';
import { Plane3Error } from '@plane3/protocol';
import {
  COTAL_FOLDER,
  KEPT_ROLES,
  type StreamCopy,
  type StreamRole,
  streamSpec,
  streamSpecs,
  writeBackupSet,
} from '@plane3/space';
import { type AdminLinks, copyOut } from '@plane3/space/nats';
import { type MeshContext, requireAuth, withAdmin } from '../context.ts';
import { makeGivenFolder } from '../given-folder.ts';
import { proved } from '../proved.ts';
import { roomBeside } from '../store-room.ts';

/** Memberships that change while their entries are copied make the copy start again. */
const ATTEMPTS_MAX = 5;

type Account = StreamCopy['account'];
interface Draft {
  readonly folder: string;
  /** Throws when there is too little. */
  readonly requireRoom: () => void;
}
const PROFILE = { space: 'backup', vault: 'backup-vault' } as const;

/**
 * Copies every stream and bucket that holds something, and the keys of the space, while the mesh runs.
 * The channel stream comes last: whatever position another stream names lies within it. The folder gets
 * its name at the end, so one that is there is whole.
 */
export async function backup(mesh: MeshContext, folder: string): Promise<void> {
  requireAuth(mesh, 'backup');
  const target = path.resolve(folder);
  const draft = `${target}.unfinished`;
  makeGivenFolder(path.dirname(target), { mode: 0o700 });
  // Of two at once the second would take the copy of the first away. Beside the record, where a lock can
  // be made, and where a new container clears what the one before has left.
  const lock = await takeStartLock(`${mesh.paths.meshRecord}.backup.lock`);
  try {
    freePlace(target);
    rmSync(draft, { recursive: true, force: true });
    makeGivenFolder(draft, { mode: 0o700 });
    const takenAt = Date.now();
    const [streams, account] = await withAdmin(mesh, async (links) => [
      await copyAll(mesh, links, { folder: draft, requireRoom: roomBeside(draft) }),
      links.trust.accountKey('space'),
    ]);
    writeBackupSet(draft, {
      v: 1,
      space: mesh.space,
      account,
      takenAt,
      record: mesh.record,
      streams,
      files: keysOf(mesh),
    });
    renameSync(draft, target);
    const value = {
      folder: target,
      taken_at: new Date(takenAt).toISOString(),
      bytes: streams.reduce((sum, s) => sum + s.bytes, 0),
      streams: streams.map((s) => ({
        name: s.name,
        messages: s.head.state.messages,
        last_seq: s.head.state.last_seq,
      })),
    };
    mesh.out.data(value, () =>
      [
        `${target}: ${streams.length} streams, ${value.bytes} bytes`,
        'it holds every content and the keys of the space: keep it as secret as these',
      ].join('\n'),
    );
  } finally {
    rmSync(draft, { recursive: true, force: true });
    await lock.release();
  }
}

/** Before anything is copied: an empty folder gives way, unless a disk is mounted there. */
function freePlace(target: string): void {
  if (!existsSync(target)) return;
  try {
    rmdirSync(target);
  } catch (cause) {
    const errno = (cause as NodeJS.ErrnoException).code ?? '';
    throw new Plane3Error('already-exists', {
      detail: `${target} is there and cannot be replaced: ${errno}`,
      help: 'name a new folder, in it or elsewhere',
      cause,
    });
  }
}

async function copyAll(mesh: MeshContext, links: AdminLinks, draft: Draft): Promise<StreamCopy[]> {
  const copy = (account: Account, role: StreamRole) => copyOne(mesh, links, draft, account, role);
  // These note how far rights were seen: copied after them, they would make a daemon miss some.
  const first = [...(await copyTogether(mesh, links, draft)), await copy('vault', 'state')];
  const done = new Set(first.map((s) => s.role));
  const rest: StreamCopy[] = [];
  for (const account of ['vault', 'space'] as const)
    for (const role of KEPT_ROLES[account])
      if (!done.has(role)) rest.push(await copy(account, role));
  return [...first, ...rest];
}

/**
 * Entries with the memberships that they belong to, and with the dead letters that some of them may
 * become or come back from: copied again if any of that changed in between.
 */
async function copyTogether(
  mesh: MeshContext,
  links: AdminLinks,
  draft: Draft,
): Promise<StreamCopy[]> {
  const api = new JetStreamApi(await links.get('backup-vault'));
  const { dead } = mesh.names.streams;
  const stateOf = async (stream: string) => proved(await api.streamInfo(stream)).state;
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const before = await stateOf(dead);
    const copy = (role: StreamRole) => copyOne(mesh, links, draft, 'vault', role);
    const members = await copy('members');
    const inbox = await copy('inbox');
    const letters = await copy('dead');
    // Asked anew: a copy may hold more than its head says.
    const { messages, last_seq: lastSeq } = await stateOf(dead);
    const isSame =
      (await stateOf(members.name)).last_seq === members.head.state.last_seq &&
      before.last_seq - before.messages === lastSeq - messages;
    if (isSame) return [members, inbox, letters];
    mesh.out.note('memberships changed meanwhile: once more');
  }
  throw new Plane3Error('conflict', {
    detail: 'memberships change all the time',
    help: 'try again when fewer agents join and leave',
  });
}

async function copyOne(
  mesh: MeshContext,
  links: AdminLinks,
  { folder, requireRoom }: Draft,
  account: Account,
  role: StreamRole,
): Promise<StreamCopy> {
  const { name } = streamSpec(
    streamSpecs(mesh.names).filter((s) => s.account === account),
    role,
  ).config;
  mesh.out.step(`copying ${name}`);
  const file = `${account}.${role}.copy`;
  const fd = openSync(path.join(folder, file), 'w', 0o600);
  const hash = createHash('sha256');
  let bytes = 0;
  try {
    const link = await links.get(PROFILE[account]);
    const incarnation = incarnationOf(proved(await new JetStreamApi(link).streamInfo(name)));
    const head = proved(
      await copyOut(link, name, (piece) => {
        requireRoom();
        hash.update(piece);
        bytes += writeSync(fd, piece);
      }),
    );
    fsyncSync(fd);
    const { config, state } = head;
    const sha256 = hash.digest('hex');
    return { account, role, name, file, bytes, sha256, incarnation, head: { config, state } };
  } finally {
    closeSync(fd);
  }
}

/** What a store cannot be opened without, and the credentials of the agents of this root. */
function keysOf({ root, paths }: MeshContext) {
  const inFolder = (folder: string): string[] =>
    existsSync(folder) ? readdirSync(folder).map((f) => path.join(folder, f)) : [];
  const files = [
    paths.trustFile,
    ...inFolder(paths.revokedFolder),
    ...inFolder(paths.agentsFolder),
  ];
  return files.map((file) => ({
    path: path.relative(path.join(root, COTAL_FOLDER), file),
    base64: readFileSync(file, 'base64'),
  }));
}

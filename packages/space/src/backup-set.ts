import { createHash } from 'node:crypto';
import { closeSync, createReadStream, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { Plane3Error, parseJson } from '@plane3/protocol';
import * as z from 'zod';
import { readFileIfPresent, writeSecretFile } from './files.ts';
import { meshRecordSchema } from './layout.ts';

const MANIFEST = 'backup.json';
const PIECE_BYTES = 128 << 10;

const backupFileSchema = z.strictObject({
  /** Beside the manifest. */
  file: z.string().regex(/^[\w.-]+$/),
  bytes: z.number().int().nonnegative(),
  sha256: z.string(),
});
export type BackupFile = z.infer<typeof backupFileSchema>;

const savedRowSchema = z.strictObject({
  subject: z.string(),
  headers: z.array(z.tuple([z.string(), z.string()])),
  base64: z.string(),
});
/** One message of a stream, kept beside the broker's copy of it. */
export type SavedRow = z.infer<typeof savedRowSchema>;

const streamCopySchema = backupFileSchema.extend({
  account: z.enum(['space', 'vault']),
  role: z.string(),
  name: z.string(),
  /** In which its sequences count. */
  incarnation: z.string(),
  /** As the broker told it, and wants it back. */
  head: z.looseObject({
    config: z.record(z.string(), z.unknown()),
    state: z.looseObject({ messages: z.number().int(), last_seq: z.number().int() }),
  }),
  /** Where the stream ended when it had been copied. Older backups do not say. */
  lastSeqMax: z.number().int().optional(),
  /** Of a busy bucket: the rows behind the head, one a line. */
  later: backupFileSchema.optional(),
  /** Of the member store: each shard's cursor of before the copy, which may have none. */
  cursors: z.array(savedRowSchema).optional(),
});
export type StreamCopy = z.infer<typeof streamCopySchema>;

/** How many the stream had, and gets when the copy is put back. */
export const replicasOf = ({ head }: Pick<StreamCopy, 'head'>): number =>
  Number(head.config['num_replicas'] ?? 1);

/** What a folder with a backup holds. Written last: a folder without it is no backup. */
const backupSetSchema = z.strictObject({
  v: z.literal(1),
  space: z.string(),
  /** Public key of the account of the agents: credentials of another one open nothing. */
  account: z.string(),
  takenAt: z.number(),
  record: meshRecordSchema,
  streams: z.array(streamCopySchema),
  /** Keys and credentials, by their place below `.cotal`. */
  files: z.array(z.strictObject({ path: z.string(), base64: z.string() })),
});
export type BackupSet = z.infer<typeof backupSetSchema>;

export const writeBackupSet = (folder: string, set: BackupSet): void =>
  writeSecretFile(join(folder, MANIFEST), JSON.stringify(set));

/** @throws Plane3Error `settings-invalid` for a folder that is no whole backup */
export function readBackupSet(folder: string): BackupSet {
  const text = readFileIfPresent(join(folder, MANIFEST));
  const json = parseJson(text ?? '');
  const set = backupSetSchema.safeParse(json.ok ? json.value : undefined);
  if (!set.success)
    throw new Plane3Error('settings-invalid', {
      detail: `${folder} is no whole backup: ${text === undefined ? `it has no ${MANIFEST}` : `${MANIFEST} is damaged`}`,
      help: 'take another one',
    });
  for (const s of set.data.streams.flatMap((c) => (c.later ? [c, c.later] : [c]))) {
    const hash = createHash('sha256');
    for (const piece of piecesOf(folder, s)) hash.update(piece);
    if (hash.digest('hex') !== s.sha256)
      throw new Plane3Error('settings-invalid', {
        detail: `${join(folder, s.file)} is not what was written: nothing was changed`,
        help: 'take another backup',
      });
  }
  return set.data;
}

/** What is kept as `later`, a row at a time. */
export async function* rowsOf(folder: string, { file }: BackupFile): AsyncGenerator<SavedRow> {
  let rest = '';
  for await (const piece of createReadStream(join(folder, file), 'utf8')) {
    const lines = `${rest}${piece}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) yield savedRowSchema.parse(JSON.parse(line));
  }
}

/** The bytes of one stream, a piece at a time. */
export function* piecesOf(folder: string, { file }: BackupFile): Generator<Uint8Array> {
  const fd = openSync(join(folder, file), 'r');
  try {
    for (;;) {
      const piece = Buffer.alloc(PIECE_BYTES);
      const n = readSync(fd, piece, 0, PIECE_BYTES, null);
      if (n === 0) return;
      yield piece.subarray(0, n);
    }
  } finally {
    closeSync(fd);
  }
}

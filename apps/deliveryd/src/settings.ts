import { readFileSync } from 'node:fs';
import { STORE_LIMITS } from '@plane3/fan-out';
import { isSpaceName, Plane3Error } from '@plane3/protocol';
import * as z from 'zod';
import { SHARDS_MAX } from './shard.ts';

/** A password in one would be sent to no broker, and written to the log. */
const areBrokers = (text: string): boolean =>
  !/[@?#]/.test(text) &&
  text.split(',').every((url) => z.url({ protocol: /^(nats|tls)$/ }).safeParse(url).success);

/** A week. A timer of Node that is set to more than 24 days fires at once, and some times are doubled. */
const TIMER_MS_MAX = 604_800_000;

/** What `Number` would take for 0. */
const isBlank = (v: unknown): boolean => v === null || (typeof v === 'string' && v.trim() === '');

/** `a, b` where a list comes as a text. */
const itemsOf = (text: string): (string | undefined)[] =>
  text.split(',').map((item) => item.trim() || undefined);

/** Numbers from 0. */
const shardList = z.preprocess(
  (v) => (typeof v === 'string' ? itemsOf(v) : typeof v === 'number' ? [v] : v),
  z.array(
    z.coerce
      .number()
      .int()
      .min(0)
      .max(SHARDS_MAX - 1),
  ),
);

/**
 * Settings of the daemon, validated whole before anything connects. Each comes from the flag,
 * else the environment (`DELIVERYD_*`), else the file, else the default; an unknown key fails. What
 * each one means: {@link SETTING_HELP}.
 */
export const settingsSchema = z.strictObject({
  space: z.string().refine(isSpaceName, { message: 'not a space name' }),
  root: z.string().min(1),
  server: z
    .string()
    .refine(areBrokers, { message: 'not broker addresses such as nats://HOST:PORT' })
    .optional(),
  tls: z.boolean().optional(),
  tlsCa: z.string().optional(),
  sync: z.enum(['interval', 'always']).optional(),
  creds: z.string().optional(),
  vaultCreds: z.string().optional(),
  brokers: z
    .preprocess((v) => (typeof v === 'string' ? itemsOf(v) : v), z.array(z.string().min(1)))
    .optional(),
  shards: z.coerce.number().int().min(1).max(SHARDS_MAX).optional(),
  shard: shardList.optional(),
  standby: shardList.default([]),
  standbyMs: z.coerce.number().int().min(0).default(5_000),
  logLevel: z.enum(['trace', 'debug', 'info', 'warn', 'error']).default('info'),
  ackWaitMs: z.coerce.number().int().min(1_000).max(3_600_000).default(60_000),
  detachGraceMs: z.coerce.number().int().min(1).max(3_600_000).optional(),
  attemptsMax: z.coerce.number().int().min(1).max(1_000).default(10),
  windowEntries: z.coerce.number().int().min(1).max(4_096).default(64),
  windowBytes: z.coerce
    .number()
    .int()
    .min(1_024)
    .max(64 << 20)
    .default(1 << 20),
  memberEntriesMax: z.coerce.number().int().min(1).default(STORE_LIMITS.entriesMax),
  memberBytesMax: z.coerce.number().int().min(1_024).default(STORE_LIMITS.bytesMax),
  mentionsPerMinute: z.coerce.number().int().min(0).default(60),
  catchUpPosts: z.coerce.number().int().min(0).default(100_000),
  catchUpMs: z.coerce.number().int().min(0).default(600_000),
  feedEveryMs: z.coerce.number().int().min(100).max(3_600_000).default(10_000),
  viewFreshnessMs: z.coerce.number().int().min(1_000).max(TIMER_MS_MAX).default(5_000),
  onRecreated: z.enum(['refuse', 'restart']).default('refuse'),
  http: z
    .string()
    .regex(/^(\[[0-9a-f:]+\]|[^:\s]+):\d{1,5}$/i, 'not HOST:PORT')
    .optional(),
  httpToken: z
    .string()
    .regex(/^[\w.~+/-]{16,}=*$/, 'at least 16 letters, digits or ._~+/- (a bearer token)')
    .optional(),
  timersCompareMs: z.coerce.number().int().min(100).max(TIMER_MS_MAX).default(60_000),
  brokerGoneMs: z.coerce.number().int().min(1_000).max(TIMER_MS_MAX).default(3_600_000),
});

export type Settings = z.infer<typeof settingsSchema> & { detachGraceMs: number };
export type SettingsInput = { readonly [K in keyof Settings]?: unknown };

const KEYS = Object.keys(settingsSchema.shape) as (keyof Settings)[];

export const environmentName = (key: string): string =>
  `DELIVERYD_${key.replace(/[A-Z]/g, (c) => `_${c}`).toUpperCase()}`;

const invalid = (detail: string): never => {
  throw new Plane3Error('settings-invalid', { detail });
};

/** A word that says neither yes nor no stays a text, which the schema refuses. */
const switchOf = (word: string): boolean | string => z.stringbool().safeParse(word).data ?? word;

function fromEnvironment(env: Readonly<Record<string, string | undefined>>): SettingsInput {
  const known = new Map(KEYS.map((k) => [environmentName(k), k]));
  const out: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(env)) {
    if (!name.startsWith('DELIVERYD_') || value === undefined) continue;
    if (name === 'DELIVERYD_CONFIG' || name === 'DELIVERYD_FAILPOINT') continue;
    const key = known.get(name) ?? invalid(`unknown environment variable ${name}`);
    if (!isBlank(value)) out[key] = key === 'tls' ? switchOf(value) : value;
  }
  return out;
}

function fromFile(file: string | undefined): SettingsInput {
  if (file === undefined) return {};
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(file, 'utf8'));
  } catch (cause) {
    throw new Plane3Error('settings-invalid', { detail: `cannot read ${file} as JSON`, cause });
  }
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? value
    : invalid(`${file} is not an object`);
}

/**
 * Throws `settings-invalid` naming every wrong key; undefined flags count as not given. `unsaid` is asked
 * for defaults that depend on what the others have said.
 */
export function resolveSettings(sources: {
  readonly flags: SettingsInput;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly file?: string | undefined;
  readonly unsaid?: (said: SettingsInput) => SettingsInput;
}): Settings {
  const given = Object.fromEntries(
    Object.entries(sources.flags).filter(([, v]) => v !== undefined),
  );
  const said = { ...fromFile(sources.file), ...fromEnvironment(sources.env), ...given };
  const empty = Object.entries(said).flatMap(([key, v]) => (isBlank(v) ? `${key}: is empty` : []));
  const parsed = settingsSchema.safeParse({ ...sources.unsaid?.(said), ...said });
  if (parsed.success && empty.length === 0)
    return { ...parsed.data, detachGraceMs: parsed.data.detachGraceMs ?? parsed.data.ackWaitMs };
  const wrong = (parsed.error?.issues ?? []).map((i) =>
    i.code === 'unrecognized_keys'
      ? `unknown ${i.keys.join(', ')}`
      : `${i.path.join('.')}: ${i.message}`,
  );
  return invalid([...empty, ...wrong].join('; '));
}

/** Who is told shards, to serve or to stand by for, is one of several daemons. */
export const sharesSpace = ({ shard, standby }: Pick<Settings, 'shard' | 'standby'>): boolean =>
  shard !== undefined || standby.length > 0;

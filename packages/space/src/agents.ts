import {
  type DurableConfig,
  isActor,
  isOwner,
  Plane3Error,
  type Principal,
  principalId,
  rightsRowSchema,
} from '@plane3/protocol';
import * as z from 'zod';
import { enforceable } from './grants/patterns.ts';
import { AGENT_LIFETIME_MS } from './grants.ts';

/**
 * What this package keeps in a rights row beyond what the wire contract fixes. Readers of rights
 * ignore it.
 */
export const agentRowSchema = rightsRowSchema.extend({
  allowPublish: z.array(z.string()).default([]),
  role: z.string().optional(),
  smallMessages: z.boolean().optional(),
  streamInfo: z.boolean().optional(),
  /** When the lifecycle was minted: the newest answers to a name. */
  mintedAt: z.number().default(0),
  /** Its direct messages lie behind `frontier` of that life of their stream; `at` by the broker's clock. */
  directBegin: z
    .looseObject({ incarnation: z.string(), frontier: z.number(), at: z.number() })
    .optional(),
  /** Keys of credentials that may still be valid, the current one last. */
  keys: z.array(z.looseObject({ key: z.string(), expiresAt: z.number() })).default([]),
  /** When the broker removes the row of a retired lifecycle. */
  goesAt: z.number().optional(),
});
export type AgentRow = z.infer<typeof agentRowSchema>;

export interface AgentRequest extends Principal {
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly role?: string;
  /** What mentions call it; default the actor. Kept in lower case. */
  readonly name?: string;
  /** It sends no message above 16 KiB. Without that it can damage the broker's store. */
  readonly smallMessages?: boolean;
  /** It may ask for the info of the channel stream, which lists every channel and sender. */
  readonly streamInfo?: boolean;
}

/** What is not named stays. */
export type RightsChange = Partial<
  Pick<AgentRequest, 'read' | 'write' | 'smallMessages' | 'streamInfo'>
>;

/**
 * In so many no subject can be named that is too long for a record of the broker's store, 65,535 bytes,
 * although the broker makes three of each byte that is no UTF-8 (ADR 39).
 */
export const SMALL_MESSAGE_BYTES_MAX = 16_384;

/** @throws Plane3Error `settings-invalid` before anything is written */
export function checkedRequest(request: AgentRequest): AgentRequest {
  if (!isOwner(request.owner) || !isActor(request.actor))
    throw new Plane3Error('settings-invalid', {
      detail: `not an agent name: ${principalId(request)}`,
      help: 'use letters, digits and _ (at most 64)',
    });
  return { ...request, read: enforceable(request.read), write: enforceable(request.write) };
}

export interface CredentialKey {
  readonly publicKey: string;
  readonly expiresAtMs: number;
}

export function firstRow(r: AgentRequest, key: CredentialKey, nowMs: number): AgentRow {
  return {
    name: (r.name ?? r.actor).toLowerCase(),
    allowSubscribe: [...r.read],
    issuedAllowSubscribe: [...r.read],
    allowPublish: [...r.write],
    ...(r.role === undefined ? {} : { role: r.role }),
    smallMessages: r.smallMessages,
    streamInfo: r.streamInfo,
    revision: 1,
    mintedAt: nowMs,
    updatedAt: nowMs,
    keys: [{ key: key.publicKey, expiresAt: key.expiresAtMs }],
  };
}

/** One key can have several credentials: it is known until the last of them ends. */
export function keysWith(keys: AgentRow['keys'], key: CredentialKey): AgentRow['keys'] {
  const ends = keys.filter((k) => k.key === key.publicKey).map((k) => k.expiresAt);
  return [
    ...keys.filter((k) => k.key !== key.publicKey),
    { key: key.publicKey, expiresAt: Math.max(key.expiresAtMs, ...ends) },
  ];
}

/** Those that `Trust.revocations` do not cover. One that was renewed beside its revocation outlasts that. */
export const unrevokedKeys = (
  row: AgentRow,
  revoked: Readonly<Record<string, number>>,
): AgentRow['keys'] => row.keys.filter((k) => k.expiresAt > (revoked[k.key] ?? 0) * 1_000);

/** When the last credential ends that is not revoked, in epoch ms; `undefined`: there is none. */
export function credentialEnd(
  row: AgentRow,
  revoked: Readonly<Record<string, number>>,
): number | undefined {
  const ends = unrevokedKeys(row, revoked).map((k) => k.expiresAt);
  return ends.length === 0 ? undefined : Math.max(...ends);
}

/** The key joins the older ones. */
export function changedRow(
  row: AgentRow,
  change: RightsChange,
  key: CredentialKey,
  nowMs: number,
): AgentRow {
  const read = change.read ?? row.issuedAllowSubscribe;
  return {
    ...row,
    allowSubscribe: [...read],
    issuedAllowSubscribe: [...read],
    allowPublish: [...(change.write ?? row.allowPublish)],
    smallMessages: change.smallMessages ?? row.smallMessages,
    streamInfo: change.streamInfo ?? row.streamInfo,
    revision: row.revision + 1,
    updatedAt: nowMs,
    keys: keysWith(row.keys, key),
  };
}

/** How long the row of a retired lifecycle stays. */
export const TOMBSTONE_MS = 30 * 86_400_000;

/** Retired refuses and disposes; the row stays as the tombstone of its lifecycle. */
export const retiredRow = (row: AgentRow, nowMs: number): AgentRow => ({
  ...row,
  allowSubscribe: [],
  issuedAllowSubscribe: [],
  allowPublish: [],
  revision: row.revision + 1,
  updatedAt: nowMs,
  retiredAt: nowMs,
});

/** Whether a repeated `add` asks for what is there already. */
export const sameRights = (row: AgentRow, r: AgentRequest): boolean =>
  (r.name === undefined || row.name === r.name.toLowerCase()) &&
  sameSet(row.issuedAllowSubscribe, r.read) &&
  sameSet(row.allowPublish, r.write) &&
  (r.smallMessages === undefined || r.smallMessages === (row.smallMessages ?? false)) &&
  (r.streamInfo === undefined || r.streamInfo === (row.streamInfo ?? false)) &&
  row.role === r.role;

const sameSet = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((x) => b.includes(x));

export const agentLifetimeMs = (lifetimeMs: number | undefined): number =>
  lifetimeMs ?? AGENT_LIFETIME_MS;

/** What a broker never changes of a durable: another value there needs another durable. */
const FIXED = ['filter_subject', 'ack_policy', 'deliver_policy'] as const;

/** In words; `undefined`: it is as it should be. */
export function fixedDifferences(
  wanted: DurableConfig,
  found: Readonly<Partial<Record<(typeof FIXED)[number], string>>>,
  isPaused = false,
): string | undefined {
  // No credential of a mesh may end a pause.
  if (isPaused) return 'it is paused';
  const wrong = FIXED.filter((k) => found[k] !== wanted[k]);
  return wrong.length === 0
    ? undefined
    : wrong.map((k) => `${k} is ${found[k]}, not ${wanted[k]}`).join('; ');
}

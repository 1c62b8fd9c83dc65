import { type Lifecycle, lifecycleKey, principalId, samePrincipal } from '@plane3/protocol';
import { type AgentRow, type CredentialKey, firstRow, keysWith } from './agents.ts';

export interface Agent {
  readonly lifecycle: Lifecycle;
  readonly row: AgentRow;
  /** Revision of the row in the rights bucket; 0 where that is lost or unreadable. */
  readonly revision: number;
}

/** A credential that was given out, by its host's own records. */
export interface IssuedKey extends CredentialKey {
  readonly lifecycle: Lifecycle;
}

export const isRecorded = (a: Agent): boolean => a.revision > 0;
export const isLiving = (a: Agent): boolean => isRecorded(a) && a.row.retiredAt === undefined;

/** It has rights, and the last key that its row knows of is revoked. The others went with it, or had expired. */
export const isShutOut = ({ row }: Agent, revoked: Readonly<Record<string, number>>): boolean =>
  row.retiredAt === undefined && (row.keys.at(-1)?.key ?? '') in revoked;

export const keysOf = (agents: readonly Agent[]): AgentRow['keys'] =>
  agents.flatMap((a) => a.row.keys);

export const byPrincipalAndAge = (a: Agent, b: Agent): number =>
  principalId(a.lifecycle).localeCompare(principalId(b.lifecycle)) ||
  a.row.mintedAt - b.row.mintedAt;

/** The roles of `agents` that no other living principal among `all` has. */
export function unsharedRoles(agents: readonly Agent[], all: readonly Agent[]): Set<string> {
  const roles = new Set(agents.flatMap((a) => a.row.role ?? []));
  for (const { lifecycle, row } of all.filter(isLiving))
    if (row.role !== undefined && !agents.some((a) => samePrincipal(a.lifecycle, lifecycle)))
      roles.delete(row.role);
  return roles;
}

/**
 * Rows can go back or be lost, and the credentials that they named stay valid (ADR 67). So those join the keys
 * of their row, or stand for a lifecycle without rights.
 */
export function withIssued(recorded: readonly Agent[], issued: readonly IssuedKey[]): Agent[] {
  const lives = new Map(recorded.map((a) => [lifecycleKey(a.lifecycle), a]));
  for (const { lifecycle, ...key } of issued) {
    const { row, revision } = lives.get(lifecycleKey(lifecycle)) ?? {
      row: firstRow({ ...lifecycle, read: [], write: [] }, key, 0),
      revision: 0,
    };
    const keys = keysWith(row.keys, key);
    lives.set(lifecycleKey(lifecycle), { lifecycle, row: { ...row, keys }, revision });
  }
  return [...lives.values()];
}

/** By each key that their rows name, the uid of its lifecycle. */
export const uidsByKey = (agents: readonly Agent[]): Map<string, string> =>
  new Map(agents.flatMap((a) => a.row.keys.map((k) => [k.key, a.lifecycle.uid])));

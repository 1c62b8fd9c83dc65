// A broker keeps nothing free for an account, so the parts of posts and of copies must not overlap (ADR 58).
import { readFileSync } from 'node:fs';

/** Both together. In a full broker nobody renews a lease, takes a right away, or makes room by confirming. */
const CONTENT_SHARE = 0.95;
/** Of what is left of the reserve, where it is broken into: a daemon begins with a write among the agents'. */
const LAST_SHARE = 1 / 4;

/** The limit of the agents' account from a broker's start on: what it has, and half of what is free. */
export function agentsBytesMax(storeBytesMax: number, usedBytes = { all: 0, agents: 0 }): number {
  const half = (CONTENT_SHARE * storeBytesMax - usedBytes.all) / 2;
  const least = LAST_SHARE * (storeBytesMax - usedBytes.all);
  return Math.floor(usedBytes.agents + Math.max(half, least));
}

/** With so much in the vault no copy is stored. A limit of the agents that leaves nothing counts as none. */
export function vaultBytesMax(
  storeBytesMax: number,
  agents: { readonly bytes: number; readonly bytesMax: number | undefined },
): number {
  const content = Math.floor(CONTENT_SHARE * storeBytesMax);
  const { bytes, bytesMax = 0 } = agents;
  return content - Math.max(bytes, bytesMax < content ? bytesMax : 0);
}

/** The broker knows the limit from the account; whoever signs that again reads it here. */
export const AGENTS_NOTE = '# of that for the agents';

/** What the configuration of a broker lets it store; `undefined`: it says nothing. */
export const storeBytesAllowed = (configFile: string): number | undefined =>
  numberIn(configFile, 'max_file_store');

export function agentsBytesAllowed(configFile: string): number | undefined {
  const all = storeBytesAllowed(configFile);
  return numberIn(configFile, AGENTS_NOTE) ?? (all && agentsBytesMax(all));
}

function numberIn(configFile: string, name: string): number | undefined {
  try {
    const found = new RegExp(`^ *${name}: (\\d+)$`, 'm').exec(readFileSync(configFile, 'utf8'));
    return found === null ? undefined : Number(found[1]);
  } catch {
    return undefined; // the broker of somebody else
  }
}

import type { Link } from '@plane3/link';
import { credentialNotice, type Notice } from './notices.ts';

/** The broker ends the connection of a credential that has expired, and takes the renewed one a moment later. */
const TOLD_AFTER_MS = 3_000;

/** `undefined`: it is connected. */
export const whyAway = (link: Link): string | undefined =>
  link.connected ? undefined : (link.credentialTrouble?.message ?? 'disconnected');

export interface CredentialWatchPorts {
  readonly tell: (notice: Notice) => void;
  /** For each reason for which there was no credential to present, or a refused one. */
  readonly onFailure: () => void;
}

/** Tells the host that its credential keeps it out, and not the broker; once for each reason. Answers how to end that. */
export function watchCredential(link: Link, { tell, onFailure }: CredentialWatchPorts): () => void {
  let timer: NodeJS.Timeout | undefined;
  const look = (): void => {
    const trouble = link.credentialTrouble;
    if (trouble !== undefined) tell(credentialNotice(trouble));
  };
  const off = link.onEvent(({ kind }) => {
    if (kind !== 'credential-unavailable' && kind !== 'credential-refused') return;
    onFailure();
    clearTimeout(timer);
    timer = setTimeout(look, TOLD_AFTER_MS).unref();
  });
  return () => {
    off();
    clearTimeout(timer);
  };
}

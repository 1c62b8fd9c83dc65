/** `fault`: something does not do its work. `warning`: it will not for long, or a person is needed. */
export interface Finding {
  /** Stable; match on it, never on the text. */
  readonly id: string;
  readonly level: 'fault' | 'warning';
  readonly what: string;
  /** A command line that repairs it as it stands; `null`: no command can. */
  readonly repair: string | null;
  /** What to know or to do beside it. */
  readonly note?: string;
}

/** Members reconnect by themselves. */
export const NEW_DAEMON = 'cotal down --keep-broker && cotal up';
export const RESTORE = 'cotal down && cotal restore DIR && cotal up';

export const fault = (id: string, what: string, repair: string | null, note?: string): Finding => ({
  id,
  level: 'fault',
  what,
  repair,
  ...(note === undefined ? {} : { note }),
});
export const warning = (...told: Parameters<typeof fault>): Finding => ({
  ...fault(...told),
  level: 'warning',
});

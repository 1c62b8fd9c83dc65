import { isActor } from '@plane3/protocol';

/** Which mesh a printed command is about, as far as it has to be said. */
export interface Place {
  /** Absent: the bare command finds it from where it is read. */
  readonly root?: string;
  readonly space?: string;
  /** Of a restore that was told other brokers than the recorded ones; no other command names it. */
  readonly server?: string;
}

/**
 * A command ends where the sentence goes on. The quotes are escaped: one wide character in the bundle
 * doubles what its text takes in memory.
 */
const COMMAND = /\bcotal [a-z](?:[^,;&()\u201c\u201d"\n]|,(?=[\w[]))*/g;
const PLAIN = /^[\w@%+=:./-]+$/;

export const quoted = (word: string): string =>
  PLAIN.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** Every command in `text` names the mesh, so that it does what is meant when it is typed as it stands. */
export function located(text: string, place: Place): string {
  const options = Object.entries(place)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ({ name: `--${name}`, text: `--${name} ${quoted(String(value))}` }));
  return text.replaceAll(COMMAND, (found) => {
    const command = found.trimEnd().replace(/[.:]$/, '');
    const missing = options
      .filter((o) => o.name !== '--server' || command.startsWith('cotal restore'))
      .filter((o) => !command.includes(o.name))
      .map((o) => ` ${o.text}`);
    return command + missing.join('') + found.slice(command.length);
  });
}

const AGENT_NAME = /(?<=(?:\bagent [a-z]+|\bpending|--as) )NAME\b/g;

/** Commands in `text` name the agent that was asked about, where that is one which they can take. */
export function named(text: string, agent: string | undefined): string {
  const actor = agent?.replace(/^local\./, '');
  return actor !== undefined && isActor(actor) ? text.replaceAll(AGENT_NAME, actor) : text;
}

import { agentFile, bareName, identityOf, knownAgents, type MeshContext } from './context.ts';

/** Agents among which a namesake is looked for: to read the name of one takes 10 ms. */
const NAMES_READ_MAX = 32;

/**
 * Mentions go by an agent's `--name`, all other options by its principal. So `local.bob` becomes what bob is called,
 * as far as this root knows. A bare `bob` stays, for it may be what another is called.
 */
export async function mentionsOf(mesh: MeshContext, typed: readonly string[]): Promise<string[]> {
  const known = knownAgents(mesh);
  const nameOf = async (word: string): Promise<string> => {
    const actor = bareName(word);
    if (!known.includes(actor)) {
      if (actor !== word && mesh.record.mode !== 'open')
        mesh.out.warn(`this root does not know ${word}: it mentions whoever is called ${actor}`);
      return actor;
    }
    const name = await calledIn(mesh, actor);
    if (actor !== word) {
      if (known.length <= NAMES_READ_MAX) await warnOfNamesakes(mesh, known, actor, name);
      return name;
    }
    if (name.toLowerCase() !== word.toLowerCase())
      mesh.out.warn(
        `mentions call that agent ${name}, not ${word}; to reach it: --mention local.${word}`,
      );
    return word;
  };
  return Promise.all(typed.map(nameOf));
}

/** Another's damaged file holds up no post, nor one that is gone since. */
async function calledIn(mesh: MeshContext, actor: string): Promise<string> {
  try {
    return (await identityOf(agentFile(mesh, actor))).name;
  } catch {
    return actor;
  }
}

async function warnOfNamesakes(
  mesh: MeshContext,
  known: readonly string[],
  actor: string,
  name: string,
): Promise<void> {
  for (const other of known.filter((a) => a !== actor))
    if ((await calledIn(mesh, other)).toLowerCase() === name.toLowerCase())
      mesh.out.warn(
        `local.${other} is called ${name} too: unless it is retired, no copy is kept for local.${actor} by a name that several bear`,
      );
}

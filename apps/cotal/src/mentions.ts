import { agentFile, bareName, identityOf, knownAgents, type MeshContext } from './context.ts';

/** Agents among which a namesake is looked for: to read the name of one takes 10 ms. */
const NAMES_READ_MAX = 32;

/**
 * Mentions go by an agent's `--name`, all other options by its principal. So `local.bob` becomes what bob is called,
 * as far as this root knows. A bare `bob` stays, for it may be what another is called.
 */
export async function mentionsOf(mesh: MeshContext, typed: readonly string[]): Promise<string[]> {
  const names = await namesFor(mesh, typed);
  return typed.map((word) => {
    const actor = bareName(word);
    const name = names.get(actor);
    if (actor === word) {
      if (name !== undefined && name !== word.toLowerCase())
        mesh.out.warn(
          `mentions call that agent ${name}, not ${word}; to reach it: --mention local.${word}`,
        );
      return word;
    }
    if (name === undefined && mesh.record.mode !== 'open')
      mesh.out.warn(`this root does not know ${word}: it mentions whoever is called ${actor}`);
    for (const [other, called] of names)
      if (other !== actor && called === name)
        mesh.out.warn(
          `local.${other} is called ${name} too: unless it is retired, on a live channel the mention keeps a copy for neither`,
        );
    return name ?? actor;
  });
}

/** In lower case, by actor: of those that are typed, and of all where a principal may have a namesake. */
async function namesFor(mesh: MeshContext, typed: readonly string[]): Promise<Map<string, string>> {
  const known = knownAgents(mesh);
  const actors = typed.map(bareName);
  const isOfAll = known.length <= NAMES_READ_MAX && typed.some((w) => w !== bareName(w));
  const names = new Map<string, string>();
  for (const actor of known.filter((a) => isOfAll || actors.includes(a)))
    try {
      names.set(actor, (await identityOf(agentFile(mesh, actor))).name.toLowerCase());
    } catch {
      // Another's damaged file holds up no post, nor one that is gone since.
    }
  return names;
}

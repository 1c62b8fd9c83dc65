import { agentFile, agentFiles, bareName, identityOf, type MeshContext } from './context.ts';

/**
 * Mentions go by an agent's `--name`, all other options by its principal. So `local.bob` becomes what bob is called,
 * as far as this root knows. A bare `bob` stays, for it may be what another is called.
 */
export async function mentionsOf(mesh: MeshContext, typed: readonly string[]): Promise<string[]> {
  const known = new Set(agentFiles(mesh).map((a) => a.lifecycle.actor));
  const nameOf = async (word: string): Promise<string> => {
    const actor = bareName(word);
    if (!known.has(actor)) {
      if (actor !== word && mesh.record.mode !== 'open')
        mesh.out.warn(`this root does not know ${word}: it mentions whoever is called ${actor}`);
      return actor;
    }
    // Another's damaged file holds up no post.
    const { name } = await identityOf(agentFile(mesh, actor)).catch(() => ({ name: actor }));
    if (actor !== word) return name;
    if (name.toLowerCase() !== word.toLowerCase())
      mesh.out.warn(
        `mentions call that agent ${name}, not ${word}; to reach it: --mention local.${word}`,
      );
    return word;
  };
  return Promise.all(typed.map(nameOf));
}

import { type Command, Option } from 'commander';
import { wouldDrain } from '../dry-runs.ts';
import {
  deadLetterShow,
  deadLetters,
  drain,
  explain,
  onDeadLetters,
  pause,
  release,
} from '../entry-verbs.ts';
import { duration, type Globals, numbered, type Tools } from './verb.ts';

interface LetterOptions extends Globals {
  readonly for?: string;
  readonly reason?: string;
}

export function entryVerbs(p: Command, { verb, mesh, setExit }: Tools): void {
  const letters = p.command('dead-letters').description('what failed too often to be handed over');
  const filtered = (c: Command): Command =>
    c
      .option('--for <name>', 'those of one agent')
      .option('--reason <reason>', 'as listed: refused, too-large, malformed-json, …');
  filtered(verb(letters, 'list', 'who, what, why and how often (default)', true)).action(
    async (o: LetterOptions) => deadLetters(mesh(o), { ...o, member: o.for }),
  );
  verb(letters, 'show <id>', 'one of them with its body').action(async (id: string, o: Globals) =>
    deadLetterShow(mesh(o), numbered(id)),
  );
  for (const [act, about] of [
    ['retry', 'hand them over again, with a clean record'],
    ['drop', 'throw them away'],
  ] as const)
    filtered(verb(letters, `${act} [ids...]`, about))
      .option('--all', 'every one')
      .option('--dry-run', 'only say which ones')
      .action(async (ids: string[], o: LetterOptions & { all?: boolean; dryRun?: boolean }) =>
        setExit(await onDeadLetters(mesh(o), act, ids.map(numbered), { ...o, member: o.for })),
      );
  for (const [act, about] of [
    ['hold', 'keep back what is stored for the agent, or of one channel of it'],
    ['resume', 'end that'],
  ] as const)
    verb(p, `${act} <name> [channel]`, about).action(
      async (name: string, ch: string | undefined, o: Globals) =>
        setExit(await pause(mesh(o), act, name, ch)),
    );
  verb(p, 'drain', 'let the daemon finish what its members have in hand, and stop')
    .addOption(
      new Option('--wait <duration>', 'for so long at most')
        .argParser(duration)
        .default(10_000, '10s'),
    )
    .option('--dry-run', 'only say what is in hand')
    .action(async (o: Globals & { wait: number; dryRun?: boolean }) =>
      o.dryRun === true ? wouldDrain(mesh(o)) : drain(mesh(o), o.wait),
    );
  verb(p, 'release <entry>', 'hand one entry over now; its id: explain').action(
    async (entry: string, o: Globals) => setExit(await release(mesh(o), entry)),
  );
  verb(
    p,
    'explain <name> <channel> <seq>',
    'why that post is, was or will not be released to the agent',
  ).action(async (name: string, ch: string, seq: string, o: Globals) =>
    explain(mesh(o), name, ch, numbered(seq)),
  );
}

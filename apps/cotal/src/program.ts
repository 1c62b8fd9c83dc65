import { ERRORS } from '@plane3/protocol';
import { readMeshRecord } from '@plane3/space';
import { Command } from 'commander';
import { adminVerbs } from './commands/admin.ts';
import { diagnosisVerbs } from './commands/diagnosis.ts';
import { entryVerbs } from './commands/entries.ts';
import { hostVerbs } from './commands/host.ts';
import { lifecycleVerbs } from './commands/lifecycle.ts';
import { memberVerbs } from './commands/member.ts';
import { typingVerbs } from './commands/typing.ts';
import type { Globals, Tools } from './commands/verb.ts';
import { type Context, chosenPlace, openContext, openMeshContext, sayWhere } from './context.ts';
import { EXAMPLES } from './examples.ts';
import { otherRootRefusal } from './other-root.ts';
import { Output } from './output.ts';
import { versionText } from './version.ts';

/**
 * Every verb sets the exit code by what it answers; what it throws is reported by the caller, through
 * the output that the verb had.
 */
export function program(
  setExit: (code: number) => void,
  onOutput: (out: Output) => void = () => {},
): Command {
  const p = new Command('cotal')
    .description('Operate a plane3 mesh.')
    .version(versionText(), '--version', 'of this program, and of what --json prints')
    .exitOverride();
  const verb = (parent: Command, usage: string, about: string, isDefault = false): Command =>
    (isDefault ? parent.hook('preSubcommand', requireVerb) : parent)
      .command(usage, { isDefault })
      .description(about)
      .option('--space <name>', 'which space (default: the only one)')
      .option('--root <dir>', 'folder that holds .cotal (default: the nearest one)')
      .option('--json', 'machine-readable output')
      .option('--quiet', 'no messages on standard error');
  let agent: string | undefined;
  let refusal: Error | undefined;
  p.hook('preAction', async (_, command) => {
    agent = agentOf(command);
    // What cannot be read the verb tells in its own way.
    refusal = await refusalOf(command).catch(() => undefined);
  });
  const context = (o: Globals): Context => {
    const out = new Output({ json: o.json === true, quiet: o.quiet === true, agent });
    onOutput(out);
    const isToStay = ['follow', 'foreground'].some((name) => name in o);
    if (!isToStay) out.working();
    const ctx = openContext(o, out);
    if (refusal !== undefined) throw refusal;
    return ctx;
  };
  const place = (o: Globals): Context => {
    const ctx = context(o);
    sayWhere(ctx, readMeshRecord(ctx.root, ctx.space));
    return ctx;
  };
  const mesh = (o: Globals) => openMeshContext(context(o));
  const tools: Tools = { verb, context, place, mesh, setExit };
  for (const add of [
    lifecycleVerbs,
    diagnosisVerbs,
    adminVerbs,
    entryVerbs,
    hostVerbs,
    memberVerbs,
  ])
    add(p, tools);
  typingVerbs(p);
  addExamples(p, []);
  p.addHelpText(
    'after',
    `
Examples:
  cotal up && cotal agent add bob --read team --write team
  cotal join team --as bob
  cotal post team "hello" --as bob
  cotal inbox --as bob --wait 2s
  cotal deliver --help                 the delivery daemon, in the foreground

Exit codes: ${[0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 70, 124].join(' ')} (docs/reference/cli.md)`,
  );
  return p;
}

/** Commander would give a mistyped verb to the default one, as an argument too many. */
function requireVerb(group: Command, chosen: Command): void {
  const [word] = group.args;
  if (word === undefined || word.startsWith('-') || word === chosen.name()) return;
  const verbs = group.commands.map((c) => c.name()).join(', ');
  group.error(`error: unknown command '${word}' (there are: ${verbs})`);
}

async function refusalOf(command: Command): Promise<Error | undefined> {
  const { root, space } = chosenPlace(command.opts<Globals>());
  const verb = command.parent?.parent ? command.parent : command;
  return otherRootRefusal(root, space, verb.name());
}

function agentOf(command: Command): string | undefined {
  const o = command.opts<{ as?: string; for?: string }>();
  const first = command.registeredArguments[0]?.name();
  return first === 'name' || first === 'principal' ? command.args[0] : (o.as ?? o.for);
}

function addExamples(command: Command, words: readonly string[]): void {
  const lines = EXAMPLES[words.join(' ')];
  if (lines !== undefined) command.addHelpText('after', `\nExamples:\n  ${lines.join('\n  ')}`);
  for (const verb of command.commands) addExamples(verb, [...words, verb.name()]);
}

/** Exit code of a command line that commander refused; help and version end with 0. */
export const usageExit = (exitCode: number): number => (exitCode === 0 ? 0 : ERRORS.usage.exitCode);

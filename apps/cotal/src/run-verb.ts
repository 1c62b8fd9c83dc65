import { ERRORS, Plane3Error } from '@plane3/protocol';
import { type Command, CommanderError } from 'commander';
import { type Output, reportFailure } from './output.ts';
import { program, usageExit } from './program.ts';

/** What commander refuses ends as every other failure does: with the code and a repair. */
function withRepair(c: Command): Command {
  c.configureOutput({
    outputError: (text, write) =>
      write(`${text.trimEnd()} [usage]\nrepair: ${ERRORS.usage.help}\n`),
  });
  for (const verb of c.commands) withRepair(verb);
  return c;
}

/** At the very end: the verb knows nothing of it, and would report success. */
function failForLostOutput({ code, message }: NodeJS.ErrnoException): void {
  if (code === 'EPIPE') return;
  const detail = `standard output takes nothing: ${message}`;
  const help = 'send it where there is room; what the command has changed stays so';
  process.once('exit', () => {
    const exitCode = reportFailure(new Plane3Error('resource-exhausted', { detail, help }));
    process.exitCode ||= exitCode;
  });
}

/** Every verb but `deliver`; sets the exit code of the process. */
export async function runVerb(argv: readonly string[]): Promise<void> {
  process.stdout.once('error', failForLostOutput);
  // A message that nobody takes (`2>&1 | head`) must not end a verb in the middle of its work.
  process.stderr.on('error', () => {});
  let out: Output | undefined;
  try {
    const whole = program(
      (code) => {
        process.exitCode = code;
      },
      (o) => {
        out = o;
      },
    );
    await withRepair(whole).parseAsync(argv, { from: 'user' });
    out?.rest();
  } catch (e) {
    out?.rest();
    process.exitCode = e instanceof CommanderError ? usageExit(e.exitCode) : reportFailure(e, out);
  }
}

import { type Command, Option } from 'commander';
import { bareName } from '../context.ts';
import { history, type InboxFlags, inbox } from '../inbox-verbs.ts';
import { join, leave, type PostFlags, post, receipt } from '../member-verbs.ts';
import { duration, type Globals, list, numbered, type Tools, whole } from './verb.ts';

interface AsOptions extends Globals {
  readonly as: string;
}

export function memberVerbs(p: Command, { verb, mesh, setExit }: Tools): void {
  const as = (c: Command): Command => c.requiredOption('--as <name>', 'which agent acts', bareName);
  as(verb(p, 'join <channel>', 'subscribe live, then durable')).action(
    async (ch: string, o: AsOptions) => setExit(await join(mesh(o), ch, o.as)),
  );
  const left = 'nothing of it surfaces afterwards; an agent that runs has to leave by itself';
  as(verb(p, 'leave <channel>', left)).action(async (ch: string, o: AsOptions) =>
    leave(mesh(o), ch, o.as),
  );
  as(verb(p, 'post <channel> <text>', 'post; prints the receipt'))
    .option('--mention <name>', 'mention somebody by name, or as local.AGENT; repeatable', list)
    .option('--data <json>', 'a data part')
    .action(async (ch: string, text: string, o: AsOptions & PostFlags) =>
      post(mesh(o), ch, text, o.as, o),
    );
  as(verb(p, 'receipt <channel> <seq>', 'what became of a post of its own, counted')).action(
    async (ch: string, seq: string, o: AsOptions) => receipt(mesh(o), ch, numbered(seq), o.as),
  );
  as(verb(p, 'history <channel>', 'what was posted; confirms nothing'))
    .option('--last <n>', 'the newest so many', whole(1, 1_000), 20)
    .action(async (ch: string, o: AsOptions & { last: number }) =>
      history(mesh(o), ch, o.as, o.last),
    );
  as(verb(p, 'inbox', 'read and confirm what waits'))
    .option('--follow', 'stay and show what comes')
    .option('--join <channels>', 'join these first, and show their live posts too', list)
    .addOption(new Option('--peek', 'show without confirming').conflicts('follow'))
    .option('--max <n>', 'at most so many', whole(1))
    .option('--wait <duration>', 'wait so long for the first', duration)
    .action(async (o: AsOptions & Omit<InboxFlags, 'waitMs'> & { readonly wait?: number }) =>
      setExit(await inbox(mesh(o), o.as, { ...o, waitMs: o.wait })),
    );
}

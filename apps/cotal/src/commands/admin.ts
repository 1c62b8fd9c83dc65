import { Plane3Error } from '@plane3/protocol';
import { type Command, Option } from 'commander';
import { exportAgent, importAgent } from '../agent-export.ts';
import {
  type AgentFlags,
  addAgent,
  listAgents,
  renewAgent,
  retireAgent,
  setAgent,
} from '../agent-verbs.ts';
import { channelList, channelSet } from '../channel-verbs.ts';
import { bareName } from '../context.ts';
import { wouldRetire } from '../dry-runs.ts';
import { members, pending, pendingEntries } from '../operator-verbs.ts';
import { timersArm, timersList, timersRefused } from '../timer-verbs.ts';
import { duration, type Globals, list, servers, type Tools } from './verb.ts';

type AgentOptions = Globals & AgentFlags;

export function adminVerbs(p: Command, { verb, place, mesh }: Tools): void {
  const agent = p.command('agent').description('principals and their rights');
  const rights = (c: Command): Command =>
    c
      .option('--read <channels>', 'channels or patterns it may read, comma separated', list)
      .option('--write <channels>', 'channels or patterns it may post to', list)
      .option('--small-messages', 'it sends 16 KiB at most: for an agent that is not trusted')
      .option('--no-small-messages', 'it sends as much as the broker takes')
      .option('--stream-info', 'for foreign clients: it can list every channel and sender')
      .option('--no-stream-info', 'it gets no info of the channel stream');
  rights(verb(agent, 'add <name>', 'a principal: lifecycle, rights, durables, credential'))
    .option('--role <role>', 'may take the tasks of this role, with a client of its own')
    .option('--name <name>', 'what mentions call it')
    .action(async (name: string, o: AgentOptions) => addAgent(mesh(o), bareName(name), o));
  rights(verb(agent, 'set <name>', 'narrow or re-issue its rights')).action(
    async (name: string, o: AgentOptions) => setAgent(mesh(o), bareName(name), o),
  );
  verb(agent, 'renew <name>', 'a fresh credential of the same lifecycle').action(
    async (name: string, o: Globals) => renewAgent(mesh(o), bareName(name)),
  );
  verb(agent, 'retire <name>', 'all of it goes, its dead letters too')
    .option('--dry-run', 'only say what would go')
    .action(async (name: string, o: Globals & { dryRun?: boolean }) =>
      o.dryRun === true
        ? wouldRetire(mesh(o), bareName(name))
        : retireAgent(mesh(o), bareName(name)),
    );
  verb(agent, 'export <name>', 'one file with all that it needs on another host')
    .option('--to <file>', 'where to write it (default: NAME.agent.json)')
    .option('--server <url>', 'the broker, as that host reaches it', servers)
    .action(async (name: string, o: Globals & { to?: string; server?: string }) =>
      exportAgent(mesh(o), bareName(name), o),
    );
  verb(agent, 'import <file>', 'act as that agent from this host').action(
    (file: string, o: Globals) => importAgent(place(o), file),
  );
  verb(agent, 'list', 'every lifecycle, retired ones included').action(async (o: Globals) =>
    listAgents(mesh(o)),
  );
  const channel = p.command('channel').description('channel configuration');
  verb(channel, 'set <channel>', 'set its delivery class')
    .addOption(
      new Option('--class <class>', 'live or durable')
        .choices(['live', 'durable'])
        .makeOptionMandatory(),
    )
    .action(async (ch: string, o: Globals & { class: 'live' | 'durable' }) =>
      channelSet(mesh(o), ch, o.class),
    );
  verb(channel, 'list', 'every configured channel').action(async (o: Globals) =>
    channelList(mesh(o)),
  );
  const timers = p.command('timers').description('armed broker schedules');
  verb(timers, 'list', 'what is armed and when it is due').action(async (o: Globals) =>
    timersList(mesh(o)),
  );
  verb(timers, 'refused', 'the last refused requests, and why').action(async (o: Globals) =>
    timersRefused(mesh(o)),
  );
  verb(timers, 'arm', 'make a checkpoint and its timer, and wait for the fire')
    .addOption(new Option('--in <duration>', 'due in').argParser(duration).default(3_000, '3s'))
    .action(async (o: Globals & { in: number }) => timersArm(mesh(o), o.in));
  verb(p, 'pending [name]', 'what waits for whom; consumes nothing')
    .option('--entries', 'of one agent: each entry, without its content')
    .action(async (name: string | undefined, o: Globals & { entries?: boolean }) => {
      if (o.entries !== true) return pending(mesh(o), name);
      if (name === undefined) throw new Plane3Error('usage', { detail: '--entries needs a name' });
      return pendingEntries(mesh(o), name);
    });
  verb(p, 'members <channel>', 'durable and live members').action(async (ch: string, o: Globals) =>
    members(mesh(o), ch),
  );
}

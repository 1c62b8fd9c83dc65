import type { Connection } from './connection.ts';
import type { Message } from './wire.ts';

/** Of `$SYS` only this: who has gone, and who subscribes one subject. */

export const SERVER = { id: 'SIMULATED', name: 'simulated' };

const message = (subject: string, facts: object): Message => ({
  subject,
  reply: '',
  headers: undefined,
  body: Buffer.from(JSON.stringify({ server: SERVER, ...facts })),
});

export const disconnectOf = ({ id, login }: Connection): Message | undefined =>
  login &&
  message(`$SYS.ACCOUNT.${login.account.name}.DISCONNECT`, { client: { id, jwt: login.token } });

/** `undefined`: it is no question for the listeners of a subject. */
export function listenersFor(m: Message, all: Iterable<Connection>): Message | undefined {
  const account = /^\$SYS\.REQ\.ACCOUNT\.(\w+)\.CONNZ$/.exec(m.subject)?.[1];
  if (account === undefined) return undefined;
  const { filter_subject: subject } = JSON.parse(m.body.toString()) as { filter_subject?: string };
  if (subject === undefined) return undefined;
  const connections = [...all]
    .filter((c) => c.login?.account.name === account && c.subscribes(subject))
    .map((c) => ({ cid: c.id, jwt: c.login?.token }));
  return message(m.reply, { data: { total: connections.length, offset: 0, connections } });
}

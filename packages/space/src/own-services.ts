import type { Exports, Imports } from '@nats-io/jwt';

/**
 * The broker imports some services of its own into every account, before those of its token and
 * whatever the exports say. An agent's consumers could call them until it answers nobody. What is
 * here goes into the token of the system account, and keeps them from all others (ADR 104).
 */
const CALLED_AS = ['$SYS.REQ.*.PING.CONNZ', '$SYS.REQ.*.PING.STATZ', '$SYS.REQ.USER.INFO'];
const SERVED_AS = ['$SYS.REQ.ACCOUNT.*.CONNZ', '$SYS.REQ.ACCOUNT.*.STATZ', '$SYS.REQ.USER.*.INFO'];

/**
 * The system account imports them from itself, and the broker refuses an import that leads into a
 * circle. No import of another account may lead to these local names.
 */
export const circleImports = (system: string): Imports =>
  CALLED_AS.map((subject) => ({
    name: 'circle',
    type: 'service',
    account: system,
    subject,
    local_subject: `circle.${subject.replace('$', '')}`,
  }));

/**
 * While the broker takes a new token of the system account there is no circle, and it adds its imports.
 * Where an export names a revocation, of whatever date, it then checks them, and these allow none.
 */
export const circleExports = (): Exports => [
  ...CALLED_AS.map((subject) => ({ name: 'circle', type: 'service' as const, subject })),
  ...SERVED_AS.map((subject) => ({
    name: 'withheld',
    type: 'service' as const,
    subject,
    token_req: true,
    revocations: { '*': 1 },
  })),
];

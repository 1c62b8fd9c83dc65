import { isForGood, MADE_ANEW, type StreamRole } from '@plane3/space';
import { STORE_REMOVED } from '../made-before.ts';
import { holeText } from '../torn-store.ts';
import type { Facts } from './facts.ts';
import { type Finding, fault, RESTORE, warning } from './finding.ts';

const NAMED_MAX = 5;
const FOR_DAMAGE =
  'stop the mesh, move the folder of that name out of the store, and restore it; for that, and without a backup, see “Damaged files” in docs/limits.md';
/** What follows where that stream is made anew. */
const GIVEN_UP: Partial<Record<StreamRole, string>> = {
  members: 'members are owed nothing until they join again',
  inbox: 'members get again what the channel stream still has',
  dead: 'no dead letter can be retried',
  state: 'gaps are not told any more, and pauses end',
  acl: 'no agent has any right',
};

/** What is wrong with the streams, and with the durables on them. */
export function streamFindings({
  broker,
  streams,
  absent,
  hidden,
  durables = [],
  status,
  further,
}: Facts): Finding[] {
  const { damaged = [], unread = [], holes = [] } = broker.kind === 'serves' ? broker : {};
  const found = damaged.map((name) =>
    fault(
      'store-damaged',
      `a file of ${name} is damaged: the broker leaves writes to it unanswered`,
      null,
      FOR_DAMAGE,
    ),
  );
  if (unread.length > 0)
    found.push(
      warning(
        'read-failed',
        `the broker has failed to read files of ${unread.join(', ')} since its start: what needs them waits, and where it was for a removal that stream has stopped`,
        null,
        'its log names file and cause; see to the disk, or to its limit of open files, then: cotal down && cotal up',
      ),
    );
  for (const { stream, note } of holes)
    found.push(
      fault(
        'store-hole',
        holeText(stream),
        null,
        `${FOR_DAMAGE}; then, or to accept the loss, remove ${note}`,
      ),
    );
  for (const s of streams ?? []) {
    if (s.kind === 'lost')
      found.push(
        fault(
          'store-lost',
          `${s.name} is gone, and ${s.beside.join(', ')} show that the space was in use`,
          RESTORE,
          `DIR: the folder of the last backup; without one: cotal up --accept-recreated (${GIVEN_UP[s.role]})`,
        ),
      );
    else if (s.kind === 'missing' && s.role === 'chat')
      found.push(
        fault(
          'stream-missing',
          `${s.name} is missing, with every post in it`,
          'cotal up --accept-recreated',
          `begins a new one; with a backup instead: ${RESTORE}`,
        ),
      );
    else if (s.kind === 'missing')
      found.push(fault('stream-missing', `${s.name} is missing`, 'cotal up'));
    else if (s.kind === 'mismatch') {
      const age = s.role === 'lease' && s.differences.some((d) => d.field === 'max_age');
      const text = s.differences.map(
        (d) => `${d.field} is ${JSON.stringify(d.have)}, not ${JSON.stringify(d.want)}`,
      );
      const isStuck = s.differences.some(isForGood);
      found.push(
        fault(
          age ? 'lease-never-ends' : 'stream-changed',
          age
            ? `rows of the lease bucket do not end in time: ${text.join('; ')}`
            : `${s.name}: ${text.join('; ')}`,
          isStuck ? null : 'cotal up',
          isStuck ? MADE_ANEW : undefined,
        ),
      );
    }
  }
  if (hidden !== undefined)
    found.push(
      fault(
        'hidden-read',
        `the agent in the name ${hidden.name} has made a read of history that is meant to outlast its rights`,
        null,
        'retire it, which ends the read',
      ),
    );
  if (absent !== undefined)
    found.push(
      warning(
        'replica-away',
        absent,
        null,
        'start or replace that broker, or let it catch up, and stop no other: a stream stops once it lacks half of its replicas',
      ),
    );
  const isServed = status !== undefined && further.every((s) => s.status !== undefined);
  for (const d of durables.filter((x) => isServed || !x.comesWithDaemon).slice(0, NAMED_MAX))
    found.push(
      fault(
        'durable-changed',
        `the durable of ${d.agent} is not as it needs it: ${d.detail}`,
        `cotal agent renew ${d.agent}`,
      ),
    );
  return found;
}

export const STORE_IS_REMOVED = fault(
  'store-removed',
  `the broker runs, but ${STORE_REMOVED}`,
  null,
  'first try to save what it still has open: cotal backup DIR; then cotal down, and cotal restore DIR with that backup or the last',
);

import { lifecycleKey, principalId } from '@plane3/protocol';
import { REVOKED_KEYS_MAX } from '@plane3/space/nats';
import { ago } from '../output.ts';
import type { Facts } from './facts.ts';
import { type Finding, fault, warning } from './finding.ts';

/** Of the revoked keys at which no agent can be added. At a steady rate that is a week before. */
const MANY_REVOKED_SHARE = 0.75;
/** Of the life of an agent's credential: three days of thirty. */
const ENDS_SOON_SHARE = 0.1;
/** No longer than its revocation would be kept: nobody is advised to let in whom they have kept out. */
const ENDED_TOLD_MS = 86_400_000;
/** Agents that get a finding each. */
const NAMED_MAX = 20;

/** Keys of agents that the broker takes and should not, or soon takes no more. */
export const keyFindings = (f: Facts): Finding[] => [
  ...manyRevoked(f),
  ...unrecordedKeys(f),
  ...sharedKeys(f),
  ...wrongAgentFiles(f),
  ...retiredLetIn(f),
  ...revokedLetIn(f),
  ...endingCredentials(f),
];

function manyRevoked({ revokedKeys }: Facts): Finding[] {
  const { add, reissue, revoke } = REVOKED_KEYS_MAX;
  if (revokedKeys <= add * MANY_REVOKED_SHARE) return [];
  return [
    (revokedKeys > add ? fault : warning)(
      'many-revoked',
      `${revokedKeys} keys are revoked: above ${add} no agent is added, above ${reissue} no rights change, from ${revoke} nobody is revoked`,
      null,
      'each counts until a day after its credential ends; retire agents, and change their rights, less often',
    ),
  ];
}

/** As an earlier release left them, where it renewed a credential in the wrong file (ADR 117). */
function sharedKeys({ issued = [] }: Facts): Finding[] {
  const living = issued.filter((a) => !a.isRetired && a.lifecycle.owner === 'local'); // only those have files
  const holders = new Map(living.flatMap((a) => a.keys.map((key) => [key, a.lifecycle] as const)));
  return living
    .flatMap(({ lifecycle, keys }) => {
      const other = keys.map((key) => holders.get(key)).find((holder) => holder !== lifecycle);
      if (other === undefined) return [];
      return fault(
        'key-shared',
        `${principalId(lifecycle)} and ${principalId(other)} have the same key: each can read what the other is sent`,
        `cotal agent set ${lifecycle.actor} && cotal agent set ${other.actor}`,
      );
    })
    .slice(0, NAMED_MAX);
}

const wrongAgentFiles = ({ wrongFiles = [] }: Facts): Finding[] =>
  wrongFiles
    .slice(0, NAMED_MAX)
    .map(({ file, holds, agent }) =>
      fault(
        'agent-file',
        `${file} ${holds === undefined ? 'cannot be read as a credential' : `holds ${holds}`}`,
        agent?.owner === 'local' ? `cotal agent renew ${agent.actor}` : null,
        `${agent === undefined ? 'remove it: its agent is gone' : 'start what runs as that agent again'}${holds === undefined ? '' : '; whoever has read the file has that credential'}`,
      ),
    );

const retiredLetIn = ({ issued = [], nowMs }: Facts): Finding[] =>
  issued
    .filter((a) => a.isRetired && a.untilMs > nowMs)
    .slice(0, NAMED_MAX)
    .map(({ lifecycle }) =>
      fault(
        'retired-let-in',
        `${lifecycleKey(lifecycle)} is retired and its key is not revoked: it reads and posts as before`,
        // Not by its name, which somebody may have been given since.
        `cotal evict ${lifecycleKey(lifecycle)} --revoke`,
      ),
    );

/** Nobody renews these by itself, and agents that were added together drop out together. */
const endingCredentials = ({ issued = [], nowMs }: Facts): Finding[] =>
  issued
    .filter((a) => !a.isRetired && nowMs < a.untilMs + ENDED_TOLD_MS)
    .filter((a) => a.untilMs - nowMs < (a.untilMs - a.sinceMs) * ENDS_SOON_SHARE)
    .slice(0, NAMED_MAX)
    .map(({ lifecycle, untilMs }) =>
      warning(
        'agent-credential-ends',
        `the credential of ${principalId(lifecycle)} ${untilMs > nowMs ? `ends in ${ago(untilMs - nowMs)}` : 'has ended'}`,
        lifecycle.owner === 'local' ? `cotal agent renew ${lifecycle.actor}` : null,
        'for one on another host export and import it again instead; all ends: cotal agent list',
      ),
    );

const unrecordedKeys = ({ unrecorded = [] }: Facts): Finding[] =>
  unrecorded.map(({ agent, lives }) =>
    warning(
      'key-unrecorded',
      `${agent} has a valid credential that the rights do not know: it may read more than they say`,
      `cotal agent ${lives ? 'set' : 'retire'} ${agent}`,
      lives
        ? 'with the rights that it is to have'
        : 'unless its row can be restored; what waits for it goes too',
    ),
  );

function revokedLetIn({ unrefused = 0, broker }: Facts): Finding[] {
  if (unrefused === 0) return [];
  const isElsewhere = 'external' in broker && broker.external;
  return [
    fault(
      'revoked-let-in',
      `the broker lets in ${unrefused} revoked keys, with the rights that they had`,
      'cotal up',
      isElsewhere ? 'and keep the folder of its resolver across its starts' : undefined,
    ),
  ];
}

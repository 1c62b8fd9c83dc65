import { REVOKED_KEYS_MAX } from '@plane3/space/nats';
import type { Facts } from './facts.ts';
import { type Finding, fault, warning } from './finding.ts';

/** Of the revoked keys at which no agent can be added. At a steady rate that is a week before. */
const MANY_REVOKED_SHARE = 0.75;

/** Keys of agents that the broker takes and should not, or soon cannot be made to refuse. */
export const keyFindings = (f: Facts): Finding[] => [
  ...manyRevoked(f),
  ...unrecordedKeys(f),
  ...retiredLetIn(f),
  ...revokedLetIn(f),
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

const retiredLetIn = ({ unrevoked = [] }: Facts): Finding[] =>
  unrevoked.map((lifecycle) =>
    fault(
      'retired-let-in',
      `${lifecycle} is retired and its key is not revoked: it reads and posts as before`,
      // Not by its name, which somebody may have been given since.
      `cotal evict ${lifecycle} --revoke`,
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

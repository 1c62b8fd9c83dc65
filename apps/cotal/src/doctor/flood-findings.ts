import type { Facts, WaitingPulls } from './facts.ts';
import { type Finding, fault, warning } from './finding.ts';

/** Of one agent; at ten times as many nats-server 2.14.0 can be made to drop two answers in five. */
const FLOOD_MESSAGES_PER_S = 1_000;
/** Each can multiply what the daemon sends to that agent, while all else of the daemon's waits (ADR 119). */
const FLOOD_SUBSCRIPTIONS = 1_000;
/** Who follows a channel by its history gets more than there is, too, but as slowly as people post. */
const REPLAYED_POSTS_PER_S = 100;
/** At one agent, or at a role beyond those of its workers. A client has a few; each can be a thousand messages a second. */
const FLOOD_PULLS = 20;
/** A client asks for more before its last pull is used up. */
const PULLS_OF_A_WORKER = 2;

/** What single agents do to the broker. */
export const floodFindings = (f: Facts): Finding[] => [
  ...senderFindings(f),
  ...replayFindings(f),
  ...pullFindings(f),
];

/** No repair: only a person knows whether that agent is meant to send so much. */
function senderFindings({ loudest, mostSubscribed }: Facts): Finding[] {
  const flood = (principal: string, does: string): Finding =>
    fault(
      'flood',
      `${principal} ${does}, which may be the cause of the rest`,
      null,
      `stop no daemon meanwhile, the next one may not start; to keep that agent out: cotal evict ${principal} --revoke`,
    );
  const found: Finding[] = [];
  if (loudest !== undefined && loudest.count >= FLOOD_MESSAGES_PER_S)
    found.push(flood(loudest.principal, `sends ${Math.round(loudest.count)} messages a second`));
  if (mostSubscribed !== undefined && mostSubscribed.count >= FLOOD_SUBSCRIPTIONS)
    found.push(flood(mostSubscribed.principal, `has ${mostSubscribed.count} subscriptions`));
  return found;
}

/** No repair either: it may follow a very busy channel that way. */
const replayFindings = ({ replays = [] }: Facts): Finding[] =>
  replays
    .filter(({ postsPerS }) => postsPerS >= REPLAYED_POSTS_PER_S)
    .map(({ principal, postsPerS }) =>
      fault(
        'replay',
        `the history of ${principal} has given out more posts than there are, and goes on with ${Math.round(postsPerS)} a second: aimed at a channel that pushes out posts, at a connection it breaks it`,
        null,
        `it goes on while that agent is away; to end it: cotal evict ${principal} --revoke`,
      ),
    );

/** More than honest clients leave there. */
export const areManyPulls = (pulls: WaitingPulls): boolean =>
  pulls.count - ('role' in pulls ? pulls.agents * PULLS_OF_A_WORKER : 0) >= FLOOD_PULLS;

export function pullsText(pulls: WaitingPulls): string {
  const where =
    'role' in pulls
      ? `the durable of the role ${pulls.role}`
      : `the consumers of ${pulls.principal}`;
  return `${pulls.count} pulls wait at ${where}, whose heartbeats can flood the hand-over stream and hold up a start`;
}

/** Nor here: the broker does not tell whose they are, where their heartbeats go, or whether they have any. */
const pullFindings = ({ waitingPulls = [] }: Facts): Finding[] =>
  waitingPulls.filter(areManyPulls).map((pulls) => {
    const remedy =
      'role' in pulls
        ? 'any agent of that role, and its open tasks come again: cotal evict NAME --revoke'
        : `that agent: cotal evict ${pulls.principal} --revoke`;
    return warning(
      'many-pulls',
      pullsText(pulls),
      null,
      `another agent can have left them there; they end, also while no daemon serves, with the credentials of ${remedy}`,
    );
  });

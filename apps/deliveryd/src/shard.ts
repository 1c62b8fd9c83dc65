import { DELIVERY_ENDPOINT } from '@plane3/endpoint';
import type { ServeOptions } from '@plane3/endpoint/nats';
import { shardOf } from '@plane3/lease';
import {
  type Lifecycle,
  type LifecycleKey,
  parseEntryId,
  parseLifecycle,
  parsePrincipal,
  principalId,
  type SpaceNames,
  shardNames,
} from '@plane3/protocol';
import { HOST_COMMANDS, OPERATOR_COMMANDS } from '@plane3/space';

/**
 * A part of a space that one lease is about: the members whose principal falls into it. Whatever is
 * done for a member (its memberships, its copies of posts, their hand-over) is done by the daemon that
 * serves its shard, and by no other; each shard reads all posts.
 */
export interface Shard {
  readonly index: number;
  /** How many the space has. */
  readonly count: number;
  /** The space's names, and its own where it needs something for itself. */
  readonly names: SpaceNames;
  serves(member: LifecycleKey): boolean;
}

export const SHARDS_MAX = 64;

function shardOfMember(member: string, count: number): number {
  const named = parseLifecycle(member) ?? parsePrincipal(member);
  return named === undefined ? 0 : shardOf(principalId(named), count);
}

export const makeShard = (index: number, count: number, names: SpaceNames): Shard => ({
  index,
  count,
  names: shardNames(names, index),
  serves: (member) => count === 1 || shardOfMember(member, count) === index,
});

/** Commands that are not about their caller. */
const ABOUT_OTHERS: ReadonlySet<string> = new Set(
  [...OPERATOR_COMMANDS, ...HOST_COMMANDS].filter((c) => c !== 'describe' && c !== 'health'),
);
/** Of these every shard does or knows a part, unless they are about one member. */
const ABOUT_ALL: ReadonlySet<string> = new Set([
  'pending',
  'members',
  'dead-letter-retry',
  'dead-letter-drop',
  'settled',
  'drain',
  'reload-creds',
  'store-identity',
]);

/** Of the others, those that any shard answers for itself. */
const ABOUT_THE_SHARD: ReadonlySet<string> = new Set(['describe', 'health', 'receipt']);

interface Asked {
  readonly command: string;
  readonly caller: Lifecycle;
  readonly args: unknown;
}

/**
 * The shard that answers a request: that of the member it is about, else of its caller; what is
 * about nobody in particular is shard 0's.
 */
function shardToAnswer({ command, caller, args }: Asked, count: number): number | 'each' {
  // A post of its caller has copies for members of every shard.
  if (command === 'receipt') return 'each';
  if (!ABOUT_OTHERS.has(command)) return shardOf(principalId(caller), count);
  return shardAskedAbout(command, args, count);
}

/** The same for the commands of operators and host programs, which are about others. */
export function shardAskedAbout(command: string, args: unknown, count: number): number | 'each' {
  if (count === 1) return 0;
  const member = memberNamedIn(args);
  if (member !== undefined) return shardOfMember(member, count);
  return ABOUT_ALL.has(command) ? 'each' : 0;
}

function memberNamedIn(args: unknown): string | undefined {
  const { member, entry } = (args ?? {}) as { readonly member?: unknown; readonly entry?: unknown };
  if (typeof member === 'string') return member;
  return typeof entry === 'string' ? parseEntryId(entry)?.member : undefined;
}

const isAboutOneMember = ({ command, args }: Asked): boolean =>
  ABOUT_OTHERS.has(command) ? memberNamedIn(args) !== undefined : !ABOUT_THE_SHARD.has(command);

/**
 * How the endpoint of a shard's daemon listens: on the class rail every shard hears each request. On its own it
 * must not act for a member of another shard, of whose leave it would never hear (ADR 110).
 */
export function railOf({
  index,
  count,
}: Shard): Pick<ServeOptions, 'queue' | 'answers' | 'isMisdirected'> {
  if (count === 1) return {};
  return {
    queue: index === 0 ? DELIVERY_ENDPOINT : `${DELIVERY_ENDPOINT}.${index}`,
    answers: (request) => {
      const shard = shardToAnswer(request, count);
      if (shard === 'each') return index === 0 ? shard : 'another';
      return shard === index ? 'this' : 'another';
    },
    isMisdirected: (request) =>
      isAboutOneMember(request) && shardToAnswer(request, count) !== index,
  };
}

import { type Counters, PULL_ENDS } from './model.ts';

const zeroes = <K extends string>(...keys: readonly K[]): Record<K, number> =>
  Object.fromEntries(keys.map((k) => [k, 0])) as Record<K, number>;

export const noCounts = (): Counters => ({
  posts: 0,
  postsCovered: 0,
  copies: 0,
  found: 0,
  duplicates: 0,
  falseDuplicates: 0,
  withdrawn: 0,
  caughtUp: 0,
  recoveries: 0,
  pullsEnded: zeroes(...PULL_ENDS),
  evicted: 0,
  overLimit: 0,
  catchUpGaps: zeroes('evicted', 'too-large'),
  buried: zeroes(
    'malformed-subject',
    'sender-mismatch',
    'malformed-json',
    'broker-headers',
    'too-large',
    'crashed',
  ),
  mentions: zeroes(
    'copied',
    'nobody',
    'ambiguous',
    'unauthorised',
    'self',
    'same-member',
    'left',
    'over-budget',
  ),
});

/** Every `health` of every member asks for the status: `structuredClone` was 40 % of what that allocates. */
export const copyOfCounts = (c: Counters): Counters => ({
  ...c,
  pullsEnded: { ...c.pullsEnded },
  catchUpGaps: { ...c.catchUpGaps },
  buried: { ...c.buried },
  mentions: { ...c.mentions },
});

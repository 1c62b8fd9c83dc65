// Tests of packing, pages, restores and the care of processes and credentials. They run last, and give way where a landing's time is up (ADR 103).

/** In the order in which they begin without a turn: the longest first, so that no worker idles at the end. */
export const LAST_FILES = [
  'scripts/packing/packed.e2e.test.mjs',
  'apps/cotal/test/supervision.e2e.test.ts',
  'apps/cotal/test/restore.e2e.test.ts',
  'apps/cotal/test/credentials.e2e.test.ts',
  'apps/simulation/test/simulation.crash.test.ts',
  'apps/cotal/test/foreground.e2e.test.ts',
  'apps/cotal/test/other-root.e2e.test.ts',
  'apps/cotal/test/made-before.e2e.test.ts',
  'apps/cotal/test/shard-repair.e2e.test.ts',
  'apps/cotal/test/elsewhere.e2e.test.ts',
  'apps/cotal/test/several-daemons.e2e.test.ts',
  'apps/cotal/test/cluster-tls.e2e.test.ts',
  'apps/cotal/test/monitored.e2e.test.ts',
  'apps/deliveryd/test/doctor.e2e.test.ts',
];

export const UNTIL_S = process.env.PLANE3_LAST_TESTS_UNTIL_S;
export const OUT_OF_TIME = 'the time of a landing is up (ADR 103)';

/** Any whole number, and another for each landing: it is not always the same files that lose. */
const TURN = Number(process.env.PLANE3_LAST_TESTS_TURN) || 0;

/** Its place among those; -1 for any other file. */
export function placeOf(file, turn = TURN) {
  const listed = LAST_FILES.findIndex((last) => file.endsWith(`/${last}`));
  return listed < 0 ? listed : (listed + turn) % LAST_FILES.length;
}

/** `untilS`: since the epoch. Without it nothing gives way. */
export const givesWay = (file, untilS, nowMs) =>
  Boolean(untilS) && placeOf(file) >= 0 && nowMs / 1_000 > Number(untilS);

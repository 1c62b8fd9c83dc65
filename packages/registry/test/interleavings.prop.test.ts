import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { World } from './world.ts';
import type { Mode } from './world-parts.ts';

const MODES: readonly Mode[] = [
  ...Array<Mode>(12).fill('ok'),
  'lost',
  'landed-unknown',
  'late',
  'refused',
];

const WEIGHTS = {
  post: 5,
  decide: 6,
  join: 4,
  leave: 2,
  retire: 1,
  resolve: 30,
  bound: 1,
  echo: 6,
  late: 1,
  rival: 1,
  confirm: 2,
  cursor: 3,
  crash: 1,
  pass: 3,
  sweep: 3,
  intrude: 0,
  return: 0,
} as const;
type Op = keyof typeof WEIGHTS;

/** Rows are closed and forgotten all the time, and members come back with old claims. */
const FORGETFUL: Partial<Record<Op, number>> = {
  retire: 0,
  crash: 0.5,
  confirm: 0,
  leave: 6,
  pass: 8,
  sweep: 10,
  intrude: 3,
  return: 3,
};

const commandOf = (weights: Partial<Record<Op, number>>) =>
  fc.record({
    op: fc.constantFrom(
      ...Object.entries({ ...WEIGHTS, ...weights }).flatMap(([op, n]) =>
        Array<Op>(Math.round(2 * n)).fill(op as Op),
      ),
    ),
    a: fc.nat(63),
    b: fc.nat(63),
    mode: fc.constantFrom(...MODES),
  });
type Command = ReturnType<typeof commandOf> extends fc.Arbitrary<infer T> ? T : never;

function run(w: World, c: Command): void {
  const member = w.members[c.a % w.members.length] as string;
  const channel = w.channels[c.b % w.channels.length] as string;
  switch (c.op) {
    case 'post':
      w.post(channel);
      return;
    case 'decide':
      w.decide();
      return;
    case 'join': {
      // A lifecycle that was retired is refused by its rights; here it comes back without a claim.
      const back = c.a >> 2;
      const claims = back % 2 === 1 && !w.retired.has(member);
      w.ask(
        'join',
        member,
        channel,
        claims ? { joinCursor: Math.max(0, w.posts.length + 1 - back) } : {},
      );
      return;
    }
    case 'leave':
      w.ask('leave', member, channel, c.a >> 3 === 7 ? { generation: 999_999 } : {});
      return;
    case 'retire':
      w.ask('retire', member, channel);
      return;
    case 'resolve':
      w.resolve(c.a, c.mode);
      return;
    case 'bound':
      w.bound(c.a);
      return;
    case 'echo':
      w.echo();
      return;
    case 'late':
      w.landLate();
      return;
    case 'rival':
      w.rival(member, channel);
      return;
    case 'confirm':
      w.confirm(c.a);
      return;
    case 'cursor':
      w.cursor = Math.max(w.cursor, w.decided - (c.a % 2));
      return;
    case 'pass':
      w.nowMs += c.a % 12;
      return;
    case 'sweep':
      w.sweep();
      return;
    case 'intrude':
      w.intrude(c.a);
      return;
    case 'return':
      w.comeBack(c.a, c.b % 3);
      return;
    case 'crash':
      w.crash(c.a);
  }
}

/** The rarest hard case occurs only a few times in a round, and so now and then not at all. */
const ROUNDS_MAX = 10;

/** Runs them until each of the `hardCases` has occurred. */
async function explore(
  weights: Partial<Record<Op, number>>,
  hardCases: readonly string[],
): Promise<void> {
  const missed = new Set(hardCases);
  const commands = fc.array(commandOf(weights), { minLength: 50, maxLength: 400, size: 'max' });
  const property = fc.property(commands, (all) => {
    const w = new World();
    for (const c of all) run(w, c);
    w.settle();
    w.forgetAll();
    for (const [what, n] of w.met) if (n > 0) missed.delete(what);
  });
  const numRuns = Number(process.env['PROP_RUNS'] ?? 200);
  // A landing fixes the seed: under that alone each round would be the first again.
  const { seed } = fc.readConfigureGlobal();
  for (let round = 0; round < ROUNDS_MAX && missed.size > 0; round++) {
    const ofRound = seed === undefined ? {} : { seed: seed + round };
    await fc.assert(property, { numRuns, endOnFailure: false, ...ofRound });
  }
  expect([...missed]).toEqual([]);
}

it('in every interleaving the stored copies are those that the stream sequences dictate', async () => {
  await explore({}, [
    ...['crash', 'rival', 'conflict', 'landed late', 'confirm', 'disposed'],
    ...['join done', 'leave done', 'retire done', 'caught up', 'write late'],
    'join unavailable unknown',
  ]);
});

it('what was confirmed is not copied again by a process that finds the join of another one half done', () => {
  const w = new World();
  const ok = { a: 0, b: 0, mode: 'ok' } as const;
  run(w, { ...ok, op: 'join', b: 1 });
  for (let i = 0; i < 4; i++) run(w, { ...ok, op: 'resolve' });
  run(w, { ...ok, op: 'post', b: 1 });
  for (const op of ['decide', 'cursor'] as const) run(w, { ...ok, op });
  run(w, { ...ok, op: 'crash', a: 2 });
  expect(w.late.map((e) => e.kind === 'write-row' && e.row.state)).toEqual(['active']);
  for (const op of ['late', 'echo', 'echo', 'confirm'] as const) run(w, { ...ok, op });
  w.settle();
});

it('with rows forgotten under way no generation comes twice and no claim reaches behind a leave', async () => {
  await explore(FORGETFUL, [
    ...['compacted', 'compacted before a join', 'conflict', 'crash', 'landed late'],
    ...['claim behind a kept leave', 'claim behind a forgotten leave'],
  ]);
});

import { DELIVERY_COMMANDS, judgeRequest, NonceCache } from '@plane3/endpoint';
import { ENDPOINT_CODES } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { BOB, INSTANCE, NOW_MS, request, SETTINGS, subjectOf } from './requests.ts';

const REQUESTS = 100_000;
/** Another seed is another run: a failure names it. */
const SEED = Number(process.env['PLANE3_FUZZ_SEED'] ?? 1);

/** Numbers from a seed, so that a failing request comes again (mulberry32). */
function dice(seed: number): (below: number) => number {
  let a = seed;
  return (below) => {
    a = (a + 0x6d2b79f5) | 0;
    let t = Math.imul(a ^ (a >>> 15), 1 | a);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) % below;
  };
}

const ARGS: Readonly<Record<string, unknown>> = {
  join: { channel: 'team', joinCursor: 7 },
  leave: { channel: 'team' },
  'ack-gaps': { upTo: 7 },
  attach: { mode: 'dlv', window: 64, bytes: 1 },
  detach: { mode: 'direct' },
  members: { channel: 'team' },
  settled: { bucket: 'b', revision: 1 },
  describe: null,
};
const COMMANDS = [...DELIVERY_COMMANDS.keys()];
const deep = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels);
const JUNK: readonly unknown[] = [
  null,
  true,
  -1,
  1e308,
  '',
  'delivery',
  '__proto__',
  '\u0000',
  '\ud800',
  'x'.repeat(5_000),
  [],
  {},
  [[[[[[[[]]]]]]]],
  { constructor: { prototype: { polluted: 1 } } },
  JSON.parse('{"__proto__":{"polluted":1}}'),
  { $ref: '#' },
];
const TEXTS = [
  '',
  '{',
  'null',
  '"x"',
  '{}',
  '[]',
  deep(30),
  deep(20_000),
  '{"v":1,"v":2}',
  '\ufeff{}',
];
const HEADERS = ['Nats-Stream', 'nats-subject', 'Nats-Sequence', 'Cotal-X', 'Status'];

type Dice = ReturnType<typeof dice>;
const oneOf = <T>(roll: Dice, from: readonly T[]): T => from[roll(from.length)] as T;

/** Exchanges, removes or adds one field, at any depth. */
function mutate(roll: Dice, target: Record<string, unknown>): void {
  const key = oneOf(roll, [...Object.keys(target), 'extra', '__proto__']);
  const value = Object.hasOwn(target, key) ? target[key] : undefined;
  const inside = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (inside && roll(2) === 0) mutate(roll, value as Record<string, unknown>);
  else if (roll(4) === 0) delete target[key];
  else
    Object.defineProperty(target, key, {
      value: structuredClone(oneOf(roll, JUNK)),
      enumerable: true,
      writable: true,
      configurable: true,
    });
}

function body(roll: Dice, command: string): Uint8Array {
  if (roll(20) === 0) return new TextEncoder().encode(oneOf(roll, TEXTS));
  const whole = structuredClone(request(command, command in ARGS ? ARGS[command] : {}));
  for (let n = roll(4); n > 0; n--) mutate(roll, whole as unknown as Record<string, unknown>);
  const bytes = new TextEncoder().encode(JSON.stringify(whole));
  // Now and then a bit flips, or the end is missing.
  if (roll(10) === 0) bytes[roll(bytes.length)] = roll(256);
  return roll(20) === 0 ? bytes.subarray(0, roll(bytes.length)) : bytes;
}

function subject(roll: Dice, command: string): string {
  const good = roll(8) === 0 ? subjectOf(command, BOB) : subjectOf(command);
  const tokens = good.split('.');
  switch (roll(16)) {
    case 0:
      tokens.splice(roll(tokens.length), 1);
      break;
    case 1:
      tokens.splice(roll(tokens.length), 0, oneOf(roll, ['', '*', '>', 'x', 'delivery']));
      break;
    case 2:
      tokens[roll(tokens.length)] = oneOf(roll, ['', '*', 'inst', 'x'.repeat(1_100), 'UAQG']);
      break;
    case 3:
      tokens.splice(3, 2, 'inst', 'delivery', roll(2) === 0 ? INSTANCE : 'x'.repeat(26));
  }
  return tokens.join('.');
}

test(`${REQUESTS} generated requests: each gets its verdict, and only whole ones are calls`, () => {
  const roll = dice(SEED);
  const nonces = new NonceCache(1_024);
  const codes = new Set<string>(ENDPOINT_CODES);
  const seen = new Map<string, number>();
  for (let n = 0; n < REQUESTS; n++) {
    const command = oneOf(roll, COMMANDS);
    const headerNames = roll(20) === 0 ? [oneOf(roll, HEADERS)] : [];
    const arrival = {
      subject: subject(roll, command),
      headerNames,
      body: body(roll, command),
      nowMs: NOW_MS + n,
    };
    const told = () => `seed ${SEED}, request ${n}: ${arrival.subject}`;
    const v = judgeRequest(SETTINGS, nonces, arrival);
    const kind = v.kind === 'refusal' ? v.code : v.kind;
    seen.set(kind, (seen.get(kind) ?? 0) + 1);
    if (v.kind === 'refusal' && !codes.has(v.code)) throw new Error(told());
    if (v.kind !== 'call') continue;
    const whole =
      v.command.checkInput(v.args).ok &&
      v.from.id === `${v.caller.owner}.${v.caller.actor}` &&
      arrival.subject.endsWith(`.${v.caller.uid}.${v.nonce}`) &&
      headerNames.every((h) => !h.toLowerCase().startsWith('nats-'));
    if (!whole) throw new Error(told());
  }
  expect((Object.prototype as Record<string, unknown>)['polluted']).toBeUndefined();
  // The hard cases did occur.
  for (const kind of [
    'call',
    'ignore',
    'bad-request',
    'unsupported-version',
    'op-mismatch',
    'class-mismatch',
    'contract-mismatch',
    'contract-invalid',
    'sender-mismatch',
  ])
    expect(seen.get(kind) ?? 0, kind).toBeGreaterThan(100);
}, 60_000);

import type { StatusPart } from '@plane3/endpoint';
import { expect, test } from 'vitest';
import { damagedIn, unreadIn } from '../src/doctor/broker-log.ts';
import { renderCheck } from '../src/doctor/check.ts';
import type { Facts } from '../src/doctor/facts.ts';
import { findingsOf } from '../src/doctor/findings.ts';
import type { Seat } from '../src/seat.ts';
import type { StoreRoom } from '../src/store-room.ts';
import { unknownCommands } from './command-lines.ts';

const NOW_MS = 1_700_000_000_000;
const HOUR_MS = 3_600_000;
const held = {
  holder: 'local.delivery',
  incarnation: 'abc',
  process: 'b 12 1',
  since: new Date(NOW_MS - HOUR_MS).toISOString(),
  ready: true,
  ageMs: 500,
};
const serves: Seat = { kind: 'serves', ...held };
const mute: Seat = { kind: 'mute', ...held };

const part = (p: Partial<StatusPart> = {}): StatusPart => ({ state: 'serving', since: 1, ...p });
const statusOf = (parts: Record<string, StatusPart>): Facts['status'] => ({
  state: 'serving',
  incarnation: 'abc',
  since: 1,
  observedAt: NOW_MS,
  lease: { holder: 'local.delivery', ageMs: 500 },
  parts,
});

const credential = (
  o: Partial<Facts['credentials'][number]> = {},
): Facts['credentials'][number] => ({
  name: 'operator',
  state: 'fresh',
  expiresAtMs: NOW_MS + 20 * HOUR_MS,
  renewAtMs: NOW_MS + 14 * HOUR_MS,
  issuer: 'A',
  ...o,
});

const WELL: Facts = {
  nowMs: NOW_MS,
  broker: { kind: 'serves', address: 'nats://127.0.0.1:4222', version: '2.14.0', external: false },
  refused: undefined,
  unread: undefined,
  loudest: { principal: 'local.alice', count: 999 },
  mostSubscribed: { principal: 'local.alice', count: 999 },
  replays: [{ principal: 'local.follower', postsPerS: 99 }],
  waitingPulls: [
    { principal: 'local.busy', count: 19 },
    { role: 'pool', agents: 100, count: 219 },
  ],
  seat: serves,
  leaseTtlMs: 30_000,
  daemonPid: 12,
  status: statusOf({ fan_out: part(), reader: part(), schedule_writer: part() }),
  further: [],
  ended: undefined,
  managerRuns: true,
  renewal: { state: 'owner', reason: null, asOf: NOW_MS },
  credentials: [credential()],
  certificate: { file: 'mesh.pem', fromMs: NOW_MS - HOUR_MS, untilMs: NOW_MS + HOUR_MS },
  observer: undefined,
  systemKeyRefused: false,
  evictor: 'present',
  rotating: false,
  restoring: false,
  streams: [],
  durables: [],
  unrecorded: [],
  wrongFiles: [],
  issued: [],
  revokedKeys: 6_000,
  unrefused: 0,
  failedWrite: undefined,
  repairWanted: false,
  absent: undefined,
  unrouted: undefined,
  hidden: undefined,
  clocksApart: undefined,
  rooms: [{ name: 'the disk', usedBytes: 1, maxBytes: 100 }],
  supervised: true,
  atBoot: true,
};

const notOurs = { kind: 'not-ours', address: 'nats://127.0.0.1:4222', version: null } as const;
const silent = { seat: { kind: 'nobody' }, status: undefined, daemonPid: undefined } as const;
const stream = { role: 'inbox', name: 'INBOX_main', account: 'vault', lacks: [] } as const;
const ofPart = (name: string, p: Partial<StatusPart>) => ({
  status: statusOf({ [name]: part(p) }),
});

const endLost = (atMs: number) =>
  ofPart('views', { counters: { 'memberships.end_lost_at': atMs } });

const dropped = (atMs: number) =>
  ofPart('fan_out', { counters: { 'mentions.over-budget': 2, over_budget_at: atMs } });

const SAID_FAILED = { text: 'nothing is stored', isSuspected: false };

const CASES: readonly [string, string, Partial<Facts>][] = [
  [
    'a certificate near its end',
    'certificate-ends',
    { certificate: { file: 'mesh.pem', fromMs: NOW_MS - 23 * HOUR_MS, untilMs: NOW_MS + HOUR_MS } },
  ],
  [
    'a certificate past its end',
    'certificate-expired',
    { certificate: { file: 'mesh.pem', fromMs: 0, untilMs: NOW_MS - 1 } },
  ],
  [
    'a clock that lets no broker start',
    'clock-behind',
    { broker: { kind: 'down', address: 'x', external: false, isClockBehind: true }, ...silent },
  ],
  [
    'no broker',
    'no-broker',
    { broker: { kind: 'down', address: 'x', external: false }, ...silent },
  ],
  [
    'a broker that reads its store',
    'broker-starts',
    { broker: { kind: 'down', address: 'x', external: false, reads: true }, ...silent },
  ],
  [
    'a broker of another root',
    'wrong-root',
    {
      broker: { ...notOurs, pid: 7, root: '/srv/other' },
      refused: { code: 'credential-refused', detail: 'no' },
      ...silent,
    },
  ],
  [
    'a broker of unknown keys',
    'wrong-root',
    {
      broker: { ...notOurs, pid: 7, root: null },
      refused: { code: 'credential-refused', detail: '' },
    },
  ],
  ['a broker started by hand', 'broker-not-ours', { broker: { ...notOurs, pid: 7, root: null } }],
  [
    'a program that is no broker on its port',
    'port-taken',
    {
      broker: { ...notOurs, pid: 7, root: null },
      refused: { code: 'broker-unreachable', detail: 'no connection in 5000 ms' },
      ...silent,
    },
  ],
  [
    'a broker in clear where TLS is recorded',
    'transport-refused',
    { refused: { code: 'transport-refused', detail: 'plain' }, ...silent },
  ],
  [
    'an old hand-over stream',
    'old-stream',
    { streams: [{ ...stream, role: 'dlv', kind: 'same', lacks: ['atomic-batch'] }] },
  ],
  ['an old broker', 'old-broker', { streams: [{ ...stream, kind: 'same', lacks: ['schedules'] }] }],
  [
    'a foreign observer',
    'observer-foreign',
    { observer: { code: 'observer-foreign', detail: 'account B' } },
  ],
  ['a torn pair', 'observer-torn', { observer: { code: 'observer-torn', detail: 'two keys' } }],
  ['a change of the $SYS key that was cut off', 'rotation-cut-off', { rotating: true }],
  ['no evictor', 'no-evictor', { evictor: 'absent' }],
  ['an expired credential', 'credentials', { credentials: [credential({ state: 'expired' })] }],
  [
    'one that another key has signed',
    'credentials',
    { credentials: [credential({ state: 'foreign' })] },
  ],
  [
    'one that ends soon and nobody renewed',
    'credentials-end',
    {
      credentials: [
        credential({ state: 'due', renewAtMs: NOW_MS - HOUR_MS, expiresAtMs: NOW_MS + HOUR_MS }),
      ],
    },
  ],
  [
    'credentials that the daemon does not take up',
    'renewal',
    { renewal: { state: 'failing', reason: 'another user', kept: true, asOf: NOW_MS } },
  ],
  ['streams that could not be looked at', 'not-looked-at', { unread: 'disconnected' }],
  [
    'a lost channel stream',
    'stream-missing',
    { streams: [{ ...stream, role: 'chat', kind: 'missing' }] },
  ],
  ['no manager', 'no-manager', { managerRuns: false }],
  ['the lease of a dead holder', 'lease-of-dead', { ...silent, seat: { kind: 'dead', ...held } }],
  ['a mute holder here', 'mute-daemon', { status: undefined, seat: mute }],
  ['a daemon that hangs and has lost its lease', 'mute-daemon', { ...silent, daemonPid: 12 }],
  [
    'a daemon that has just taken the lease',
    'daemon-starts',
    {
      status: undefined,
      seat: { kind: 'not-ready', ...held, since: new Date(NOW_MS).toISOString() },
    },
  ],
  [
    'one that says that it starts',
    'daemon-starts',
    {
      status: { ...statusOf({ endpoint: part({ state: 'starting' }) }), state: 'starting' },
      seat: { ...serves, since: new Date(NOW_MS - 5_000).toISOString() },
    } as Partial<Facts>,
  ],
  [
    'a part that nothing else tells of',
    'part-degraded',
    ofPart('registry', { state: 'degraded', reason: 'the memberships lost their end' }),
  ],
  [
    'a stream without a majority',
    'stream-unanswered',
    ofPart('reader', { state: 'degraded', reason: 'DLV', facts: { trouble: 'stream-unanswered' } }),
  ],
  [
    'a changed stream that only the daemon has seen',
    'stream-changed',
    ofPart('reader', { state: 'degraded', reason: 'DLV', facts: { trouble: 'stream-changed' } }),
  ],
  ['a mute holder elsewhere', 'mute-elsewhere', { ...silent, seat: { kind: 'mute', ...held } }],
  [
    'a row that outlives its time',
    'lease-never-ends',
    { ...silent, seat: { kind: 'mute', ...held, ageMs: 100_000 } },
  ],
  [
    'a lease bucket that keeps its rows',
    'lease-never-ends',
    {
      streams: [
        {
          ...stream,
          role: 'lease',
          kind: 'mismatch',
          detail: '',
          differences: [{ field: 'max_age', want: 30, have: 0 }],
        },
      ],
    },
  ],
  ['no daemon', 'no-daemon', silent],
  [
    'a stream that was made anew',
    'store-recreated',
    { ...silent, ended: { code: 'store-recreated', text: 'CHAT' } },
  ],
  ['a missing stream', 'stream-missing', { streams: [{ ...stream, kind: 'missing' }] }],
  [
    'a restore that was cut off',
    'restore-cut-off',
    { streams: [{ ...stream, kind: 'unfinished' }] },
  ],
  ['a restore that only the root knows of', 'restore-cut-off', { restoring: true }],
  ['a lost store', 'store-lost', { streams: [{ ...stream, kind: 'lost', beside: ['KV_acl'] }] }],
  [
    'changed stream settings',
    'stream-changed',
    {
      streams: [
        {
          ...stream,
          kind: 'mismatch',
          detail: '',
          differences: [{ field: 'discard', want: 'new', have: 'old' }],
        },
      ],
    },
  ],
  [
    'changed consumer settings',
    'durable-changed',
    { durables: [{ agent: 'bob', detail: 'ack_policy is none, not explicit' }] },
  ],
  ['a key without a row', 'key-unrecorded', { unrecorded: [{ agent: 'bob', lives: false }] }],
  [
    'two agents with one key',
    'key-shared',
    {
      issued: ['bob', 'eve'].map((actor) => ({
        lifecycle: { owner: 'local', actor, uid: actor },
        isRetired: false,
        sinceMs: 0,
        untilMs: Number.MAX_SAFE_INTEGER,
        keys: [actor, 'UA'],
      })),
    },
  ],
  ['many revoked keys', 'many-revoked', { revokedKeys: 6_001 }],
  ['a clock that is ahead', 'clocks-apart', { clocksApart: '90 s ahead' }],
  ['a hidden read', 'hidden-read', { hidden: { name: 'chathist_local-eve', broker: 'n1' } }],
  [
    'two brokers without a route',
    'route-down',
    { unrouted: ['n1', 'n3'], failedWrite: { text: 'n1 does not follow', isSuspected: true } },
  ],
  ['a broker that is away', 'replica-away', { absent: 'broker n2 of CHAT is away' }],
  ['revoked keys that are let in', 'revoked-let-in', { unrefused: 2 }],
  ['a write that has failed', 'write-failed', { failedWrite: SAID_FAILED }],
  ['a lost end that another shard sees', 'end-lost', { repairWanted: true }],
  ['stale views', 'stale-views', ofPart('views', { facts: { rights: 'stale: silent' } })],
  ['stale presence', 'stale-presence', ofPart('views', { facts: { presence: 'stale: behind' } })],
  ['unreadable rows', 'rows-unreadable', ofPart('views', { reason: 'unreadable rows' })],
  ['a join that keeps failing', 'memberships-stuck', ofPart('registry', { reason: '1 joins' })],
  ['a lost end of memberships', 'changes-lost', endLost(WELL.nowMs)],
  [
    'a full store',
    'store-full',
    ofPart('fan_out', { state: 'degraded', facts: { trouble: 'store-full' } }),
  ],
  [
    'timers that nobody hears',
    'timers-unanswered',
    ofPart('schedule_writer', { counters: { unanswered_now: 2 } }),
  ],
  ['overdue timers', 'timers-overdue', ofPart('schedule_writer', { counters: { overdue_now: 2 } })],
  ['no leader', 'timers-no-leader', ofPart('schedule_writer', { facts: { trouble: 'no-leader' } })],
  ['a full member', 'members-full', ofPart('fan_out', { counters: { members_full: 1 } })],
  ['dropped mentions', 'mentions-dropped', dropped(WELL.nowMs)],
  ['dead letters', 'dead-letters', ofPart('reader', { counters: { dead_letters_kept: 3 } })],
  [
    'retention loss',
    'posts-lost',
    ofPart('fan_out', { counters: { loss_notices: 1, evicted: 9 } }),
  ],
  [
    'a disk nearly full',
    'little-room',
    { rooms: [{ name: 'the disk', usedBytes: 95, maxBytes: 100 }] },
  ],
  ['a full disk', 'no-room', { rooms: [{ name: 'the disk', usedBytes: 99, maxBytes: 100 }] }],
  ['a revoked observer', 'observer-refused', ofPart('observer', { reason: 'refused' })],
  [
    'keys from before a rotation',
    'system-key-refused',
    { systemKeyRefused: true, rotating: true, ...ofPart('observer', { reason: 'refused' }) },
  ],
  ['an unsupervised mesh', 'unsupervised', { supervised: false, atBoot: false }],
];

/** What only a person can do: no command repairs it, and the note says what to do. */
const BY_HAND = [
  'route-down',
  'clock-behind',
  'many-revoked',
  'stream-unanswered',
  'hidden-read',
  'stale-presence',
  'clocks-apart',
  'replica-away',
  'timers-no-leader',
  'rows-unreadable',
  'memberships-stuck',
  'changes-lost',
  'transport-refused',
  'little-room',
  'no-room',
  'store-full',
  'posts-lost',
  'timers-unanswered',
  'members-full',
  'mentions-dropped',
];

test.each([
  [73, false, []],
  [71, false, ['agent-credential-ends']],
  [-23, false, ['agent-credential-ends']],
  [-25, false, []],
  [1, true, ['retired-let-in']],
  [-1, true, []],
])('a credential of 30 days with %i h left, retired: %s', (leftH, isRetired, ids) => {
  const lifecycle = { owner: 'local', actor: 'bob', uid: 'u' };
  const untilMs = NOW_MS + leftH * HOUR_MS;
  const issued = [
    { lifecycle, isRetired, sinceMs: untilMs - 720 * HOUR_MS, untilMs, keys: ['UA'] },
  ];
  expect(findingsOf({ ...WELL, issued }).map((f) => f.id)).toEqual(ids);
});

test.each([
  [{ owner: 'local', actor: 'bob', uid: 'u' }, 'cotal agent renew bob', 'start what runs'],
  [undefined, null, 'remove it'],
])('a wrong file of %o is repaired by %s', (agent, repair, note) => {
  const wrongFiles = [{ file: 'bob.creds', holds: 'that of eve', agent }];
  expect(findingsOf({ ...WELL, wrongFiles })).toMatchObject([
    { id: 'agent-file', level: 'fault', repair, note: expect.stringContaining(note) },
  ]);
});

test('of a file that cannot be read nobody is said to have a credential', () => {
  const agent = { owner: 'local', actor: 'bob', uid: 'u' };
  const wrongFiles = [{ file: 'bob.creds', holds: undefined, agent }];
  expect(findingsOf({ ...WELL, wrongFiles })).toMatchObject([
    { what: 'bob.creds cannot be read as a credential', note: expect.not.stringContaining('who') },
  ]);
});

test('agents that have filled their account hide no daemon that is down', () => {
  const full = { name: 'the account of the agents', usedBytes: 99, maxBytes: 100 };
  const ids = (room: StoreRoom) =>
    findingsOf({ ...WELL, ...silent, rooms: [room] }).map((f) => f.id);
  expect(ids({ ...full, isOfContent: true })).toEqual(['no-room', 'no-daemon']);
  expect(ids(full)).toEqual(['no-room']);
});

test('a durable that the daemon makes is missed only while one serves', () => {
  const durables = [{ agent: 'bob', detail: 'it is missing', comesWithDaemon: true }] as const;
  expect(findingsOf({ ...WELL, durables })).toMatchObject([{ id: 'durable-changed' }]);
  expect(findingsOf({ ...WELL, ...silent, durables })).toMatchObject([{ id: 'no-daemon' }]);
});

test('damage is what the broker that runs has logged, not an earlier one, nor what it quotes', () => {
  const warned = (pid: number, text: string) => `[${pid}] 2026/01/02 03:04:05.678901 [WRN] ${text}`;
  const met = (pid: number, stream: string) =>
    warned(
      pid,
      `Filestore [${stream}] Ignoring non-write error: malformed or corrupt message in 1.blk`,
    );
  const quotes = ['', '\r', '\u2028'].map((c) => warned(7, `client ${c}${met(7, 'SAID')}`));
  const damaged = damagedIn(
    [met(6, 'OLD'), met(7, 'KV_a'), ...quotes, met(7, 'KV_a')].join('\n'),
    7,
  );
  expect(damaged).toEqual(['KV_a']);
  const broker = { ...WELL.broker, damaged };
  expect(findingsOf({ ...WELL, broker })).toMatchObject([{ id: 'store-damaged', repair: null }]);
});

test('no agent makes up damage, and none outlasts a start with the same pid', () => {
  const at = '[7] 2026/01/02 03:04:05.678901';
  const words = '[WRN] Filestore [CHAT_main] corrupt message';
  const json = `${at} [WRN] Invalid JetStream request: unknown priority policy: [\n[7] , " ${words}"]`;
  const cutQuote = `${at} ${words}"\n`;
  const earlier = `\n${at} ${words}\n${at} [INF] Starting nats-server\n`;
  expect([json, cutQuote, earlier].map((log) => damagedIn(log, 7))).toEqual([[], [], []]);
});

test('lost changes are warned of for a day', () => {
  expect(findingsOf({ ...WELL, ...endLost(WELL.nowMs - 86_400_000) })).toEqual([]);
});

test('dropped mentions are told for a day', () => {
  expect(findingsOf({ ...WELL, ...dropped(WELL.nowMs - 86_400_000) })).toEqual([]);
});

test.each([
  ['streams', 'fault', { streams: undefined, issued: undefined }],
  ['the rows of the agents', 'fault', { issued: undefined }],
  ['only reads of history', 'warning', {}],
])(
  'where %s could not be looked at that is a %s, which hides no dead daemon',
  (_, level, unseen) => {
    const found = findingsOf({ ...WELL, ...silent, ...unseen, unread: 'timeout' });
    expect(found.find((f) => f.id === 'not-looked-at')).toMatchObject({ level });
    expect(found.map((f) => f.id)).toContain('no-daemon');
  },
);

test.each([
  [5_000, 'warning'],
  [55_000, 'fault'],
])('a start that has taken %i ms is a %s, at whichever shard', (ms, level) => {
  const seat: Seat = { kind: 'not-ready', ...held, since: new Date(NOW_MS - ms).toISOString() };
  for (const facts of [{ status: undefined, seat }, { further: [{ seat }] }])
    expect(findingsOf({ ...WELL, ...facts })).toMatchObject([{ id: 'daemon-starts', level }]);
});

test('a new start of the first shard hides no long one of another in the same process', () => {
  const [seat, other] = [5_000, 55_000].map(
    (ms): Seat => ({ kind: 'not-ready', ...held, since: new Date(NOW_MS - ms).toISOString() }),
  ) as [Seat, Seat];
  const levels = (...further: Seat[]) =>
    findingsOf({
      ...WELL,
      status: undefined,
      seat,
      further: further.map((seat) => ({ seat })),
    }).map((f) => f.level);
  expect(levels(seat)).toEqual(['warning']);
  expect(levels(other)).toContain('fault');
});

test('a route that is down hides no failed write that a broker tells itself', () => {
  const found = findingsOf({ ...WELL, unrouted: ['n1', 'n3'], failedWrite: SAID_FAILED });
  expect(found.map((f) => f.id)).toEqual(['write-failed', 'route-down']);
  expect(found[1]?.note).not.toContain('stop');
});

test('stale presence hides no full store', () => {
  const stale = ofPart('views', { facts: { presence: 'stale: behind' } });
  const fan_out = { state: 'degraded', since: 0, facts: { trouble: 'store-full' } } as const;
  const status = stale.status && { ...stale.status, parts: { ...stale.status.parts, fan_out } };
  expect(findingsOf({ ...WELL, status }).map((f) => f.id)).toEqual([
    'stale-presence',
    'store-full',
  ]);
});

test('nothing is found on a mesh that is well', () => {
  expect(findingsOf(WELL)).toEqual([]);
});

test.each(CASES)('%s is found as that alone, with a command that exists', (_, id, broken) => {
  const found = findingsOf({ ...WELL, ...broken });
  expect(found.map((f) => f.id)).toEqual([id]);
  for (const { repair, note } of found) {
    expect(repair === null).toBe(BY_HAND.includes(id));
    expect(note ?? repair).toBeTruthy();
    expect(unknownCommands(`${repair}\n${note}`)).toEqual([]);
  }
});

test.each<Seat>([
  { kind: 'nobody' },
  { kind: 'unreadable', why: 'timeout' },
  { kind: 'dead', ...held },
  { kind: 'refuses', why: 'no', ...held },
  mute,
])(
  'a further shard whose seat is $kind is a fault, and none more where the first is alike',
  (seat) => {
    const found = findingsOf({
      ...WELL,
      further: [{ seat: serves, status: WELL.status }, { seat }],
    });
    expect(found).toMatchObject([
      { id: 'shard-down', level: 'fault', what: expect.stringContaining('shard 2') },
    ]);
    expect(unknownCommands(`${found[0]?.note}`)).toEqual([]);
    const first = { ...WELL, ...silent, seat };
    expect(findingsOf({ ...first, further: [{ seat }] })).toEqual(findingsOf(first));
  },
);

test.each<[string, string, Partial<StatusPart>]>([
  ['fan-out', 'fan_out', { state: 'degraded' }],
  ['posts-lost', 'fan_out', { counters: { loss_notices: 1 } }],
  ['part-degraded', 'credentials', { state: 'degraded' }],
])('%s is found in a further shard, and once where the first says the same', (id, name, p) => {
  const further = [
    { seat: { ...serves, incarnation: 'other', process: 'c 12 1' }, ...ofPart(name, p) },
  ];
  // To start the daemon of the first shard anew would not help.
  expect(findingsOf({ ...WELL, further })).toMatchObject([
    { id, what: expect.stringMatching(/^shard 1: /), repair: null },
  ]);
  expect(findingsOf({ ...WELL, ...ofPart(name, p), further })).toHaveLength(1);
});

test('full members are told of each shard, also where another has as many', () => {
  const full = ofPart('fan_out', { counters: { members_full: 1 } });
  expect(findingsOf({ ...WELL, ...full, further: [{ seat: serves, ...full }] })).toHaveLength(2);
});

test('the shards of one process are of one daemon, though each has its own incarnation', () => {
  const first = { ...WELL, status: undefined, seat: mute };
  const alike = [{ seat: { ...mute, incarnation: 'other' } }];
  expect(findingsOf({ ...first, further: alike })).toEqual(findingsOf(first));
  const seat = { ...serves, incarnation: 'other' };
  const further = [{ seat, ...ofPart('fan_out', { state: 'degraded' }) }];
  expect(findingsOf({ ...WELL, further })).toMatchObject([{ repair: 'cotal drain' }]);
});

test('an old broker is replaced by whoever started it', () => {
  const old = { ...WELL, streams: [{ ...stream, kind: 'same', lacks: ['schedules'] }] } as const;
  const repairs = (broker: Facts['broker']) =>
    findingsOf({ ...old, broker }).map((f) => [f.id, f.repair]);
  const own = { ...WELL.broker, kind: 'serves', version: '2.9.10', external: false } as const;
  expect(repairs(own)).toEqual([['old-broker', 'cotal down && cotal up']]);
  expect(repairs({ ...own, external: true })).toEqual([['old-broker', null]]);
  const kill = 'kill 7 && sleep 1 && cotal up';
  expect(repairs({ ...notOurs, pid: 7, root: null })).toEqual([
    ['broker-not-ours', kill],
    ['old-broker', kill],
  ]);
});

test('under a service a daemon is made anew by whoever follows the mesh', () => {
  const repairs = (supervised: boolean) =>
    [ofPart('registry', { state: 'degraded' }), { status: undefined, seat: mute }].map(
      (broken) => findingsOf({ ...WELL, ...broken, supervised })[0]?.repair,
    );
  expect(repairs(true)).toEqual(['cotal drain', 'kill -KILL 12']);
  expect(repairs(false)).toEqual([
    'cotal down --keep-broker && cotal up',
    'cotal down && cotal up',
  ]);
});

test('a flood is told before the repairs that it would turn into an outage', () => {
  const loudest = { principal: 'local.mallory', count: 1_000 };
  const stale = ofPart('views', { facts: { rights: 'stale: silent' } });
  expect(findingsOf({ ...WELL, ...stale, loudest }).map((f) => f.id)).toEqual([
    'flood',
    'stale-views',
  ]);
});

const noChat = { ...stream, role: 'chat', kind: 'missing' } as const;
const halfBack = { ...stream, kind: 'unfinished' } as const;

test.each<Partial<Facts>>([
  { restoring: true, broker: { kind: 'down', address: 'x', external: false } },
  { restoring: true, streams: [noChat] },
  { streams: [noChat, halfBack, halfBack] },
])('beside an unfinished restore no start is advised, which fails or gives it up: %#', (facts) => {
  const found = findingsOf({ ...WELL, ...silent, managerRuns: false, ...facts });
  expect(found.map((f) => f.id)).toEqual(['restore-cut-off']);
});

test('faults come before warnings', () => {
  const found = findingsOf({ ...WELL, ...silent, supervised: false, managerRuns: false });
  expect(found.map((f) => f.level)).toEqual(['fault', 'warning', 'warning']);
});

test('a check says the same to each reader, in its own words and with its own exit code', () => {
  const broken = { ...WELL, ...ofPart('reader', { counters: { dead_letters_kept: 3 } }) };
  const look = { space: 'ma"in', measures: { dead_letters: 3 }, as_of: '2026-01-01T00:00:00.000Z' };
  const warned = { ...look, findings: findingsOf(broken) };
  const faulty = { ...look, findings: findingsOf({ ...WELL, ...silent }) };
  const well = { ...look, findings: [] };
  const codes = (format: Parameters<typeof renderCheck>[1]) =>
    [well, warned, faulty].map((r) => renderCheck(r, format).exitCode);
  expect(codes('text')).toEqual([0, 0, 3]);
  expect(codes('json')).toEqual([0, 0, 3]);
  expect(codes('nagios')).toEqual([0, 1, 2]);
  expect(codes('prometheus')).toEqual([0, 0, 0]);
  expect(renderCheck(warned, 'nagios').text).toMatch(
    /^delivery WARNING .*3 dead letters.* \| dead_letters=3$/,
  );
  const text = renderCheck(warned, 'prometheus').text;
  expect(text).toContain('cotal_check_verdict{space="ma\\"in"} 1');
  expect(text).toContain(
    'cotal_check_findings{space="ma\\"in",finding="dead-letters",level="warning"} 1',
  );
});

test('no command here renews the certificate of a broker elsewhere', () => {
  const certificate = { fromMs: NOW_MS - 23 * HOUR_MS, untilMs: NOW_MS + HOUR_MS };
  expect(findingsOf({ ...WELL, certificate })).toMatchObject([
    { id: 'certificate-ends', repair: null },
  ]);
});

test('an expired certificate that the broker shows is named once, whatever lies in its file', () => {
  const refused = { code: 'transport-refused', detail: '', isExpired: true } as const;
  const found = (certificate: Facts['certificate']) =>
    findingsOf({ ...WELL, refused, certificate }).map((f) => [f.id, f.repair]);
  expect(found(undefined)).toEqual([['certificate-expired', null]]);
  for (const inFile of [WELL.certificate, { file: 'mesh.pem', fromMs: 0, untilMs: 1 }])
    expect(found(inFile)).toEqual([['certificate-expired', 'cotal up']]);
});

test.each<Seat>([{ kind: 'nobody' }, { kind: 'dead', ...held }])(
  'where the seat of the first shard is $kind and another serves, it is that shard that is named',
  (seat) => {
    const further = [{ seat: serves, status: WELL.status }];
    const [found] = findingsOf({ ...WELL, ...silent, seat, further });
    expect(found?.what).toMatch(/daemon serves shard 0/);
    expect(found?.note).toContain('cotal deliver --shard 0');
  },
);

test('the broker of another space of this root is named by that space', () => {
  const [found] = findingsOf({
    ...WELL,
    ...silent,
    broker: { ...notOurs, pid: 7, root: '/srv/mesh', space: 'five' },
    refused: { code: 'credential-refused', detail: 'no' },
  });
  expect(found?.what).toContain('space five');
  expect(found?.note).toContain('cotal down --root /srv/mesh --space five && cotal up');
});

test('a setting that no update takes away is not said to be repaired by a start', () => {
  const differences = [{ field: 'sealed', want: false, have: true }] as const;
  const streams = [{ ...stream, kind: 'mismatch', detail: '', differences }] as const;
  expect(findingsOf({ ...WELL, streams })).toMatchObject([
    { id: 'stream-changed', repair: null, note: expect.stringContaining('cotal restore') },
  ]);
});

test('a read that the broker has failed is told from its log', () => {
  const line = '[WRN] Filestore [INBOX_a] loadBlock error: read msgs/1.blk: input/output error';
  const unread = unreadIn(`\n[7] 2027/01/01 01:43:47.739728 ${line}`, 7);
  expect(unread).toEqual(['INBOX_a']);
  const broker = { ...WELL.broker, unread };
  expect(findingsOf({ ...WELL, broker })).toMatchObject([{ id: 'read-failed', level: 'warning' }]);
});

import { ERRORS, type ErrorCode } from '@plane3/protocol';
import type { CredentialState } from '../credentials.ts';
import { quoted } from '../hints.ts';
import { ago } from '../output.ts';
import { fullnessText, isFull, shareOf } from '../store-room.ts';
import { certificateFindings, shownExpired } from './certificate-findings.ts';
import type { BrokerFacts, Facts } from './facts.ts';
import { type Finding, fault, NEW_DAEMON, RESTORE, warning } from './finding.ts';
import { floodFindings } from './flood-findings.ts';
import { keyFindings } from './key-findings.ts';
import { NO_MAJORITY, partFindings } from './part-findings.ts';
import { shardFindings, starting } from './shard-findings.ts';
import { STORE_IS_REMOVED, streamFindings } from './stream-findings.ts';

/** Of the time between a renewal that is due and the end: past it nobody seems to renew. */
const OVERDUE_SHARE = 0.1;
const NEARLY_FULL_SHARE = 0.9;
/** The broker ends a row within its tick; more than this over the time to live is no delay. */
const EXPIRY_SLACK_MS = 5_000;
/** Whoever follows the mesh starts the next daemon, and lets nobody stop it without the broker. */
const DRAINED = 'cotal drain';
const SET_CLOCKS = 'have both machines keep their time by NTP';

/** The catalogue's advice is a sentence; the command in it is the repair. */
function ofCatalogue(code: ErrorCode, what: string): Finding {
  const { help } = ERRORS[code];
  const command = /\bcotal [a-z][^,;()]*/.exec(help)?.[0].trim() ?? null;
  return fault(code, what, command, command === help ? undefined : help);
}

/**
 * What is wrong and what repairs it, the cause before what follows from it. Pure: the same facts
 * give the same findings.
 */
export function findingsOf(f: Facts): Finding[] {
  // All else follows from it, and its repairs would do harm.
  if (f.broker.kind === 'serves' && f.broker.isStoreRemoved === true) return [STORE_IS_REMOVED];
  const broker = brokerFindings(f);
  const rooms = roomFindings(f);
  const restore = restoreFindings(f);
  // Where nothing can be stored neither a lease nor a durable can be had.
  const hasNoRoom = f.rooms.some((r) => r.isOfContent !== true && isFull(r));
  const found = [
    ...certificateFindings(f),
    ...broker,
    ...floodFindings(f),
    ...rooms,
    ...restore,
    ...streamFindings(hasNoRoom ? { ...f, durables: [] } : f),
    ...observerFindings(f),
    ...credentialFindings(f),
    ...keyFindings(f),
    // Without a broker nobody can hold a lease: one cause, one finding.
    ...(hasNoRoom || broker.some(isCause) ? [] : seatFindings(f)),
    ...(f.status === undefined ? [] : partFindings(f)),
    ...(f.repairWanted && f.ended?.code !== 'end-lost'
      ? [ofCatalogue('end-lost', `the daemon of a shard refuses: ${ERRORS['end-lost'].message}`)]
      : []),
    ...shardFindings(f),
    ...supervisionFindings(f),
  ];
  const order = { fault: 0, warning: 1 };
  return found
    .filter((x) => restore.length === 0 || !followsFromRestore(x))
    .map((x) => (f.supervised && x.repair === NEW_DAEMON ? { ...x, repair: DRAINED } : x))
    .sort((a, b) => order[a.level] - order[b.level]);
}

function restoreFindings({ restoring, streams = [] }: Facts): Finding[] {
  const names = streams.filter((s) => s.kind === 'unfinished').map((s) => s.name);
  if (!restoring && names.length === 0) return [];
  const which = names.length === 0 ? 'into this root' : `of ${names.join(', ')}`;
  return [fault('restore-cut-off', `the restore ${which} was cut off, or still runs`, RESTORE)];
}

const isCause = ({ id, level }: Finding): boolean => level === 'fault' && id !== 'not-looked-at';

/** Until it is finished `up` is refused, or gives up what is not back yet. */
const followsFromRestore = ({ id, repair }: Finding): boolean =>
  id === 'store-lost' || repair?.startsWith('cotal up') === true;

function brokerFindings(f: Facts): Finding[] {
  const { broker, refused, unread, streams, certificate, clocksApart } = f;
  const { address } = broker;
  if (broker.kind === 'down' && broker.reads === true)
    return [
      fault(
        'broker-starts',
        `the broker reads its store, and listens at ${address} after that`,
        'cotal up',
        'waits for it; after a power cut it may take up to an hour',
      ),
    ];
  if (broker.kind === 'down' && !broker.external && broker.isClockBehind === true) {
    const { message, help } = ERRORS['clock-behind'];
    return [fault('clock-behind', message, null, help)];
  }
  if (broker.kind === 'down')
    return [
      broker.external
        ? fault('no-broker', `no broker listens at ${address}`, null, 'start it where it runs')
        : fault('no-broker', `no broker listens at ${address}`, 'cotal up'),
    ];
  // Who could ask its clock has the right keys.
  if (refused?.code === 'credential-refused' && clocksApart !== undefined)
    return [
      fault('clocks-apart', `${clocksApart}, which refuses what is signed here`, null, SET_CLOCKS),
    ];
  if (refused?.code === 'credential-refused') return [wrongRoot(broker)];
  if (refused?.code === 'broker-unreachable' && broker.kind === 'not-ours')
    return [
      fault(
        'port-taken',
        `${address} is taken by ${broker.pid === null ? 'a program' : `process ${broker.pid}`} that does not answer as a broker`,
        brokerAnew(broker),
        broker.pid === null ? 'look whose it is, and end it' : 'unless somebody needs it',
      ),
    ];
  if (refused?.isExpired === true) return [shownExpired(certificate?.file)];
  if (refused?.help !== undefined) return [fault(refused.code, refused.detail, null, refused.help)];
  if (refused !== undefined) return [ofCatalogue(refused.code, refused.detail)];
  const found: Finding[] = [];
  if (clocksApart !== undefined) found.push(warning('clocks-apart', clocksApart, null, SET_CLOCKS));
  const anew = brokerAnew(broker);
  // A broker without a route to a leader looks the same.
  if (f.failedWrite !== undefined && !(f.failedWrite.isSuspected && f.unrouted !== undefined))
    found.push(writeFailed(f.failedWrite.text, broker));
  if (broker.kind === 'not-ours')
    found.push(
      warning(
        'broker-not-ours',
        `the broker at ${address} was not started by “cotal up”, which would start it again`,
        anew,
        'agents reconnect by themselves',
      ),
    );
  if (f.unrouted !== undefined)
    found.push(
      fault(
        'route-down',
        `brokers ${f.unrouted.join(' and ')} have no route to each other: their clients do not hear each other, and leaves and changes of rights can wait or fail`,
        null,
        // To stop a broker beside one that stores nothing leaves no majority.
        `mend the network between them${f.failedWrite?.isSuspected === false ? '' : ', or stop one of the two until then'}`,
      ),
    );
  if (unread !== undefined)
    found.push(
      // What is asked of every broker goes unanswered at each orderly stop of one.
      (streams === undefined || f.issued === undefined ? fault : warning)(
        'not-looked-at',
        `not everything in the broker could be looked at: ${unread}`,
        'cotal doctor',
        NO_MAJORITY,
      ),
    );
  const lacks = [...new Set((streams ?? []).flatMap((s) => s.lacks))];
  // What a broker cannot do the member store lacks too. This stream was made before ADR 100.
  if (lacks.length > 0 && streams?.every((s) => s.role === 'dlv' || s.lacks.length === 0))
    found.push(
      warning(
        'old-stream',
        `the hand-over stream lacks ${lacks.join(', ')}`,
        'cotal up',
        'it counts from the daemon’s next start',
      ),
    );
  else if (lacks.length > 0)
    found.push(
      warning(
        'old-broker',
        `the broker${broker.version === null ? '' : ` ${broker.version}`} lacks ${lacks.join(', ')}`,
        anew,
        anew === null
          ? 'put nats-server 2.12 or newer where it runs'
          : 'first put nats-server 2.12 or newer on PATH, or its path into NATS_SERVER_BIN',
      ),
    );
  return found;
}

function writeFailed(what: string, broker: Exclude<BrokerFacts, { kind: 'down' }>): Finding {
  const repair = broker.kind === 'serves' && !broker.external ? 'cotal up' : brokerAnew(broker);
  return fault('write-failed', what, repair, 'see to its disk first; then it needs a new start');
}

/** What ends this broker and starts one of the mesh's own; `null`: it is not ours to end. */
function brokerAnew(broker: Exclude<BrokerFacts, { kind: 'down' }>): string | null {
  if (broker.kind === 'serves') return broker.external ? null : 'cotal down && cotal up';
  return broker.pid === null ? null : `kill ${broker.pid} && sleep 1 && cotal up`;
}

/** Fresh credentials of this root are refused: whoever listens there has other keys. */
function wrongRoot(broker: Exclude<BrokerFacts, { kind: 'down' }>): Finding {
  const what = `the broker at ${broker.address} does not know the keys of this root`;
  if (broker.kind === 'not-ours' && broker.root !== null) {
    const { root, space } = broker;
    const there = `--root ${quoted(root)}${space === undefined ? '' : ` --space ${quoted(space)}`}`;
    return fault(
      'wrong-root',
      `${what}: it is that of ${space === undefined ? '' : `space ${space} in `}${root}`,
      `cotal status ${there}`,
      `if this one is meant, give it its address back: cotal down ${there} && cotal up`,
    );
  }
  const pid = broker.kind === 'not-ours' ? broker.pid : null;
  return pid === null
    ? fault(
        'wrong-root',
        what,
        null,
        'look where the right one is, and name it with --root; a clock that is a day behind has the same effect',
      )
    : fault('wrong-root', what, `kill ${pid} && sleep 1 && cotal up`, 'unless somebody needs it');
}

function observerFindings(f: Facts): Finding[] {
  const { broker, observer, evictor, rotating } = f;
  if (f.systemKeyRefused && broker.kind !== 'down')
    return [
      fault(
        'system-key-refused',
        'nobody can be revoked: the broker refuses the $SYS key of this root',
        brokerAnew(broker),
        'as after the restore of a backup from before a rotation; for a broker elsewhere see “Backups” in docs/operating.md; afterwards: cotal creds rotate-sys',
      ),
    ];
  if (observer !== undefined)
    // Whatever is wrong with the files, `up` signs them anew under the keys of this root.
    return [
      fault(observer.code, `${ERRORS[observer.code].message}: ${observer.detail}`, 'cotal up'),
    ];
  const found: Finding[] = [];
  const refused = f.status?.parts['observer']?.reason;
  if (refused !== undefined)
    found.push(
      fault(
        'observer-refused',
        refused,
        'cotal creds rotate-sys',
        'a daemon that reads copies needs the new files; it takes them up within half a minute',
      ),
    );
  if (rotating)
    found.push(
      warning(
        'rotation-cut-off',
        'the change of the $SYS key was begun and not finished: the old one still counts',
        'cotal creds rotate-sys',
      ),
    );
  if (evictor === 'absent')
    found.push(
      warning(
        'no-evictor',
        'connections can be denied, not ended: no evictor credential',
        'cotal up',
      ),
    );
  return found;
}

const SYSTEM_PAIR: readonly string[] = ['membership-observer', 'connection-evictor'];

const isUseless = (c: CredentialState): boolean => !['fresh', 'due'].includes(c.state);

function credentialFindings(f: Facts): Finding[] {
  // The $SYS pair has findings of its own.
  const told = f.observer !== undefined || f.evictor === 'absent' || f.rotating ? SYSTEM_PAIR : [];
  const bad = f.credentials.filter((c) => isUseless(c) && !told.includes(c.name));
  const soon = f.credentials.filter(
    (c) =>
      c.state === 'due' &&
      f.nowMs - c.renewAtMs > OVERDUE_SHARE * ((c.expiresAtMs ?? Infinity) - c.renewAtMs),
  );
  const found: Finding[] = [];
  if (bad.length > 0)
    found.push(
      fault('credentials', bad.map((c) => `${c.name} is ${c.state}`).join(', '), 'cotal up'),
    );
  if (soon.length > 0) {
    const leftMs = Math.min(...soon.map((c) => (c.expiresAtMs ?? 0) - f.nowMs));
    const names = soon.map((c) => c.name).join(', ');
    found.push(
      warning(
        'credentials-end',
        `${names} end in ${ago(leftMs)}, not renewed`,
        'cotal creds renew',
      ),
    );
  }
  if (!f.managerRuns)
    found.push(warning('no-manager', 'nobody renews the credentials: no manager', 'cotal up'));
  else if (f.renewal?.state === 'refused' || f.renewal?.state === 'failing')
    found.push(
      warning(
        'renewal',
        `credentials are not renewed: ${f.renewal.reason ?? ''}`,
        f.renewal.kept === true ? NEW_DAEMON : 'cotal creds renew',
        ...(f.renewal.kept === true ? ['members reconnect by themselves'] : []),
      ),
    );
  return found;
}

function roomFindings({ rooms }: Facts): Finding[] {
  return rooms.flatMap((room) => {
    if (shareOf(room) < NEARLY_FULL_SHARE) return [];
    const what = fullnessText(room);
    const note =
      'make room on the disk, then: cotal down && cotal up; who has most waiting: cotal pending';
    return isFull(room)
      ? [fault('no-room', what, null, note)]
      : [warning('little-room', what, null, note)];
  });
}

/** One that runs: `up` would only wait for it, and whoever follows the mesh starts the next one. */
const stuck = (pid: number, why: string, { supervised }: Facts): Finding =>
  fault(
    'mute-daemon',
    `the daemon (process ${pid}) is alive, not serving: ${why}`,
    supervised ? `kill -KILL ${pid}` : 'cotal down && cotal up',
  );

function seatFindings(f: Facts): Finding[] {
  const { seat, ended } = f;
  if (seat === undefined) return [];
  const isPartly = f.further.some((shard) => shard.seat.kind === 'serves');
  const none = isPartly ? 'no daemon serves shard 0' : 'no daemon serves';
  const beside = isPartly ? 'beside a daemon of this root: cotal deliver --shard 0' : undefined;
  switch (seat.kind) {
    case 'serves':
      return f.status?.state === 'starting' ? [starting(f, seat.since)] : [];
    case 'unreadable':
      // With the files that are named above.
      if (f.credentials.some((c) => c.name.startsWith('operator') && isUseless(c))) return [];
      return [fault('lease-unreadable', `the lease cannot be read: ${seat.why}`, 'cotal up')];
    case 'nobody':
      if (f.daemonPid !== undefined) return [stuck(f.daemonPid, 'nobody holds the lease', f)];
      if (ended !== undefined)
        return [ofCatalogue(ended.code, `${none}; the last one ended itself: ${ended.text}`)];
      return [
        fault(
          'no-daemon',
          isPartly ? none : 'no delivery daemon serves this space',
          'cotal up',
          beside,
        ),
      ];
    case 'dead':
      return [
        fault('lease-of-dead', `${none}; the lease is that of a dead process`, 'cotal up', beside),
      ];
    case 'not-ready':
    case 'refuses':
    case 'mute':
      if (seat.ageMs > f.leaseTtlMs + EXPIRY_SLACK_MS)
        return [
          fault(
            'lease-never-ends',
            `the lease was renewed ${ago(seat.ageMs)} ago and should be gone after ${ago(f.leaseTtlMs)}`,
            'cotal up',
          ),
        ];
      if (seat.kind === 'not-ready') return [starting(f, seat.since)];
      if (f.daemonPid === undefined)
        return [
          fault(
            'mute-elsewhere',
            'a holder of the lease on another machine does not answer',
            'cotal up --wait',
            'stop it there first',
          ),
        ];
      return [stuck(f.daemonPid, 'it holds the lease and does not answer', f)];
  }
}

function supervisionFindings({ supervised, atBoot }: Facts): Finding[] {
  if (supervised && atBoot) return [];
  return [
    warning(
      'unsupervised',
      supervised
        ? 'a reboot does not bring the mesh back'
        : 'nothing starts again what ends, and a reboot does not bring it back',
      'cotal service install',
    ),
  ];
}

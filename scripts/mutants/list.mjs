// Faults to put into the cores, one at a time. Each is one piece of text that stands exactly once in
// its file, and what takes its place. `npm run mutants` says which of them the fast tests miss.
import { readFileSync } from 'node:fs';

export const textOf = (file) => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8');

/** Its text does not stand exactly once in its file. */
export const isStale = ({ file, from }) => textOf(file).split(from).length !== 2;

/** One fault for each `if` of a file in `packages/`: it is never taken. */
export function conditionsOf(file) {
  const text = textOf(file);
  return [...text.matchAll(/^ *(?:\} )?(?:else )?if \((?=(.*))/gm)].map((m) => {
    const from = text.slice(0, m.index + m[0].length);
    const what = `line ${from.split('\n').length}, if (${m[1]}`;
    return { pkg: file.split('/')[1], file, what, from, to: `${from}true ? false : ` };
  });
}

const of = (pkg, file, faults) =>
  faults.map(([what, from, to]) => ({ pkg, file: `packages/${pkg}/src/${file}`, what, from, to }));

export const MUTANTS = [
  ...of('reader', 'release-policy.ts', [
    ['rights are not looked at', '!anyCovers(row.allowSubscribe, entry.channel)', 'false'],
    [
      'the ceiling is not looked at',
      '!anyCovers(row.issuedAllowSubscribe, entry.channel)',
      'false',
    ],
    ['stale rights release', "if (!current) return cannotTell('rights-not-current');", ''],
    ['a retired member gets on', 'row?.retiredAt !== undefined', 'false'],
    ['< for <= at the join cursor', 'entry.seq <= m.joinCursor', 'entry.seq < m.joinCursor'],
    ['a leave is no boundary', '? isPast(entry, facts)', '? false'],
    ['a leave ends no mention', ': facts.isMentionOver)', ': false)'],
    ['a join counts before it is active', "m.kind === 'joining'", 'false'],
    ['own posts come back', 'isOwn(entry.entry.member, entry.from)', 'false'],
  ]),
  ...of('reader', 'confirmation.ts', [
    ["the broker's own answers confirm", "return 'forged';", "return 'confirm';"],
    ['busy counts as confirmed', "return 'busy';", "return 'confirm';"],
  ]),
  ...of('reader', 'answers.ts', [
    ['an ack of another copy confirms', 'storedNs !== said.storedNs', 'false'],
  ]),
  ...of('reader', 'recalling.ts', [
    ['an old copy is renewed alone, behind younger ones', 'storeSeqs.some(isUnpulled)', 'false'],
  ]),
  ...of('reader', 'machine.ts', [
    ['no second look when rights change', "judge(h.facts).kind !== 'allow'", 'false'],
    ['order is lost behind a doubt', 'if (s.blocked.has(channel)) {', 'if (false) {'],
  ]),
  ...of('reader', 'ageing.ts', [
    ['copies never get old', 'ageMs >= s.limits.copyAgeMs', 'false'],
    [
      'a copy that is made older is passed over',
      'Math.min(s.oldestSinceMs, sinceMs)',
      's.oldestSinceMs',
    ],
  ]),
  ...of('reader', 'attempts.ts', [
    ['silence costs an attempt', ' || h.refusedLate === undefined', ''],
    ['one refusal of several copies costs as many attempts', 'known.dueMs > e.nowMs', 'false'],
  ]),
  ...of('reader', 'late-acks.ts', [
    ['one member takes the places of all', 'room / (all.length - i)', 'i === 0 ? 0 : room'],
  ]),
  ...of('reader', 'issuing.ts', [
    ['a refused repeat of a direct copy is waited for', 'hasId && ', ''],
    [
      'a refused repeat settles the try before it',
      'this.#term.nowMs() < tries.lateUntilMs',
      'false',
    ],
    ['a repeat is not judged', 'never : this.#isAllowed', 'never : () => true'],
  ]),
  ...of('reader', 'window.ts', [
    [
      'one copy more than the window',
      's.openEntries < s.limits.windowEntries',
      's.openEntries <= s.limits.windowEntries',
    ],
  ]),
  ...of('reader', 'removing.ts', [
    [
      'a purge takes what nobody was told of',
      'Math.min(staysFrom, goingFrom, proved)',
      'Math.min(staysFrom, goingFrom)',
    ],
    ['a purge takes what is held', 'if (waiting.has(storeSeq)) continue', 'if (true) continue'],
  ]),
  ...of('reader', 'strays.ts', [
    ['a survey outlasts a return', 'this.#survey = undefined;', ''],
    ['a survey from before a return is taken', 'if (returns !== this.#returns) return;', ''],
    ['no answer is an empty survey', 'if (isClear) this.#survey', 'this.#survey'],
    ['a survey holds for ever', '&& this.#term.nowMs() < survey.untilMs', ''],
    ['a survey forgets who still has strays', 'if (isClear) survey?.', 'survey?.'],
  ]),
  ...of('reader', 'durables.ts', [['an ended term makes a durable', '&& !term.ended', '']]),
  ...of('reader', 'desk.ts', [['an ended term tries once more', 'if (term.ended) return o;', '']]),
  ...of('reader', 'cleaning.ts', [
    ['copies are purged before all are adopted', '|| !ready', ''],
    ['an unanswered copy is purged', 'fromSeq = openFromSeq', 'fromSeq = Number.POSITIVE_INFINITY'],
    ['an unconfirmed copy is purged', 'of state.byCopy.keys()', 'of []'],
    ['the proof of a confirmation is purged', 'of leavingCopies', 'of []'],
    ['copies of other shards are purged', '!settings.purgesCopies ||', ''],
    ['a purge for one takes the copies of all', 'lastSeq + 1, purge.desk?.member', 'lastSeq + 1'],
    ['a purge for one passes its own unconfirmed copy', 'stayingOf([desk],', 'stayingOf([],'],
    ['a purge forgets a copy that was given back', 'this.#givenBackOf(d) === undefined', 'true'],
    ['a member stays held after a purge', 'of this.#held', 'of []'],
  ]),
  ...of('fan-out', 'past-cursors.ts', [
    ['a catch-up takes the floor of a later cursor', 'c.seq <= seq', 'c.seq <= seq + 1'],
  ]),
  ...of('fan-out', 'decide.ts', [
    ['senders get their own posts', 'if (isOwn(member, post.from)) continue;', ''],
    [
      'a mention needs no right',
      "if (!directory.mayRead(member, post.channel)) return 'unauthorised';",
      '',
    ],
    ['mentions without a budget', '!budget.charge(post.from, post.seq, post.storedAtMs)', 'false'],
    ['a name of two peers is one of them', "if (who === 'ambiguous') return 'ambiguous';", ''],
  ]),
  ...of('fan-out', 'judge.ts', [["the broker's answers are posts", 'post.brokerHeaders', '[]']]),
  ...of('fan-out', 'cursor.ts', [
    ['the cursor passes open posts', 'work?.open === 0', 'work !== undefined'],
    ['a late copy lies below the floor', 's.completed < s.foundThrough', 'false'],
    [
      'copies of an unfinished post lie below the floor',
      'next?.storeFloor ?? s.storeSeq',
      's.storeSeq',
    ],
  ]),
  ...of('fan-out', 'proving.ts', [
    ['a duplicate is a proof', 'if (event.present) {', 'if (true) {'],
    [
      'a buried post stays open',
      "work.open--;\n    settleDown(s, out);\n  } else failedWrite(s, answer, 'dead', out);",
      "settleDown(s, out);\n  } else failedWrite(s, answer, 'dead', out);",
    ],
    [
      'a lost fence is only trouble',
      "if (reason === 'fence-lost') fenceLost(s, answer.detail, out);\n  else ",
      '',
    ],
  ]),
  ...of('fan-out', 'gap-row.ts', [
    ['a doubted notice says later places anew', '|| n.to <= to', '|| true'],
  ]),
  ...of('fan-out', 'recovery.ts', [
    ['other signs of a lost end are not heard', 'source) || source.isEndLost === true', 'source)'],
    [
      'copies that a repair has counted are never lost',
      'Math.min(cursor.seq, source.lastSeq, leftSeq)',
      'source.lastSeq',
    ],
  ]),
  ...of('reader', 'reckoning.ts', [
    ["a lost post's verdict holds for the new one", '!isOfOlderEntry(charge, e)', 'true'],
  ]),
  ...of('fan-out', 'ending.ts', [
    ['a new run begins beside open writes', 'if (writesOpen(s) > 0) return;', ''],
  ]),
  ...of('fan-out', 'mention-budget.ts', [
    ['a replay is charged twice', 'c.seq < seq', 'true'],
    ['one mention more than the budget', 'spent.length >= copiesMax', 'spent.length > copiesMax'],
  ]),
  ...of('fan-out', 'nats/copy-runs.ts', [
    ['a copy of open fate goes in a run', ' && !this.#doubtful.has(copy.messageId)', ''],
    ['a run may begin with a duplicate', '!first.duplicate &&', ''],
  ]),
  ...of('registry', 'join-cursor.ts', [
    ['a claim above the frontier holds', 'claimed > frontier.seq', 'false'],
    ['a claim reaches behind a leave', 'claimed < (before.leaveCursor ?? 0)', 'false'],
    [
      'a generation is used again',
      'Math.max((previous ?? 0) + 1, storeSeq)',
      'Math.max(previous ?? 0, storeSeq)',
    ],
    ['a claim reaches behind a leave of before a repair', 'claimed < leftAt', 'false'],
    ['a closed row is forgotten early', 'closedMs > s.windowAgeMs + s.compactMarginMs', 'true'],
  ]),
  ...of('registry', 'carry-over.ts', [
    ['a join notes nothing', 'seq === 0 || atMs === undefined', 'true'],
    ['a cut behind the look at a place goes unseen', 'past.length > 0', 'false'],
  ]),
  ...of('registry', 'goals.ts', [
    [
      'a leave that was cut off stays half done',
      "leaving: 'close',\n    closed: 'rest',\n  },\n};",
      "leaving: 'rest',\n    closed: 'rest',\n  },\n};",
    ],
  ]),
  ...of('registry', 'work.ts', [
    [
      'a late leave of an earlier term undoes a join',
      "'join' && row?.leaveBegun",
      "'join' && false",
    ],
    [
      'posts of a join are not caught up',
      'if (t.caughtUp?.generation === row.generation) {',
      'if (true) {',
    ],
  ]),
  ...of('registry', 'exceptions.ts', [
    ['a leave of another membership', 'row.generation !== t.asked.generation', 'false'],
  ]),
  ...of('lease', 'claim.ts', [
    ["another incarnation's row is mine", ' && seen.row.incarnation === id.incarnation', ''],
    [
      'a late answer counts',
      "ask.kind !== 'none' && ask.request === request",
      "ask.kind !== 'none'",
    ],
    [
      'trust counts from the answer',
      'write_.row.attemptMs + windowMs(s.timing)',
      'nowMs + windowMs(s.timing)',
    ],
  ]),
  ...of('lease', 'hold.ts', [
    ['trust has no end', 'if (!confirms && e.nowMs >= s.term.trustedUntilMs)', 'if (false)'],
    [
      'an unanswered renewal is a success',
      "if (answer.kind === 'unknown') return readBack({ ...s, unsure: true }, ask.row, nowMs);",
      "if (answer.kind === 'unknown') return confirmed(s, s.term.revision, ask.row.attemptMs, ask.row.ready, nowMs);",
    ],
    [
      'it asks before it is quiet',
      's.quiesced ? stay(s) : read({ ...s, quiesced: true })',
      'stay(s)',
    ],
    [
      'what is taken is taken back',
      'if (isMine(s.identity, seen))\n    return write(s, { expectedRevision: seen.revision',
      'if (true)\n    return write(s, { expectedRevision: seen.revision',
    ],
  ]),
  ...of('lease', 'machine.ts', [
    ['a holder is always trusted', "s.phase === 'held' && nowMs < s.term.trustedUntilMs", 'true'],
  ]),
  ...of('lease', 'fence.ts', [
    ['a stale holder raises a fence', 'there.leaseRevision < leaseRevision', 'true'],
  ]),
  ...of('lease', 'timing.ts', [['no margin before the end', 't.ttlMs - t.marginMs', 't.ttlMs']]),
  ...of('schedule-writer', 'decide.ts', [
    ['a settled checkpoint is armed', "status.state !== 'waiting'", 'false'],
    ['an older generation is armed', 'generation < status.deadlineGeneration', 'false'],
    ['a timer fires again', "fired.kind === 'fired' && isFor(fired, awaited)", 'false'],
    ['the fire at which a durable stands is waited for', 'fireSeq <= (', 'fireSeq < ('],
  ]),
  ...of('reader', 'nats/end-guard.ts', [
    ['an election raises no doubt', 'leadership !== this.#seen?.leadership', '!this.#seen'],
    ['a silent durable is given up after a loss', 'doubt.isEndLost ||', ''],
    ['one lost sequence is given out again', 'useUp(count)', 'useUp(count - 1)'],
  ]),
  ...of('fan-out', 'store-levels.ts', [
    [
      'entries that may count twice refuse a post',
      ': level.entries - level.doubtEntries',
      ': level.entries',
    ],
    [
      'bytes that may count twice refuse a post',
      'level.bookedBytes + bytes > max.bytesMax',
      'true',
    ],
    ['a guess that is too low stays', 'this.#hasOutgrownGuess(level) &&', 'false &&'],
    ['a count proves no bytes', '|| level.countedBytes + bytes > max.bytesMax', ''],
    ['entries that are missing still weigh', '- missing * level.heaviestBytes', ''],
    ['a mention is refused below the half', 'isBeyond && level.overrun', 'level.overrun'],
  ]),
  ...of('fan-out', 'perform.ts', [
    ['a copy that was found is charged again', 'term.isFound(owed, seq) ||', ''],
  ]),
  ...of('observer-check', 'check.ts', [
    [
      "another account's observer will do",
      'listing.accounts.length !== 1 || account !== q.daemonAccount',
      'false',
    ],
    [
      'a torn pair will do',
      'claims.issuer !== observer.issuer || claims.account !== observer.account',
      'false',
    ],
    ['an expired observer will do', 'expiresAtMs !== undefined && expiresAtMs <= q.nowMs', 'false'],
  ]),
  ...of('protocol', 'entry.ts', [
    ['only the loss of its own life counts', 'Math.min(...since', 'Math.max(...since'],
  ]),
  ...of('protocol', 'message.ts', [
    ['a sender may be forged', 'message.from.id !== principalId(from)', 'false'],
    ['a post of another channel passes', 'message.channel !== at.channel', 'false'],
  ]),
  ...of('registry', 'ask-port.ts', [
    ['a join is answered with a place that is lost', 'end.value.seq < row.joinCursor', 'false'],
  ]),
  ...of('schedule-writer', 'comparison.ts', [
    ['a checkpoint without a request waits five minutes', 'MS = 10_000;', 'MS = 300_000;'],
  ]),
  ...of('schedule-writer', 'reconciler.ts', [
    ['a new session trusts what the last one has read', 'memory.doubt();', ''],
  ]),
  ...of('member', 'direct-tokens.ts', [
    ['a late confirm is taken at its word', 'Number(epoch) === this.#epoch', 'true'],
    ['another run of the broker raises no doubt', 'brokerRun !== this.#brokerRun', 'false'],
  ]),
  ...of('member', 'join-machine.ts', [
    [
      'a membership before the live subscription',
      "if (s.live !== 'yes') return ask(s, 'subscribe', { kind: 'subscribe' });",
      '',
    ],
  ]),
];

/** These are put before seeds alone: those in which daemons stand until they are replaced (every fifth). */
export const MUTANTS_OF_STANDS = [
  [
    'packages/fan-out/src/recovery-reads.ts',
    'who has stood takes later copies for a lost end',
    "isReplaced.kind === 'done' && isReplaced.value",
    'false',
  ],
  [
    'apps/deliveryd/src/witness.ts',
    'who has stood takes a later note for lost rights',
    'await this.#p.isReplaced()',
    'false',
  ],
  [
    'apps/deliveryd/src/stores.ts',
    'who has stood writes holds',
    'new HoldList({ ...vault,',
    'new HoldList({ ...vault, publisher: connections.vaultWrites,',
  ],
  [
    'apps/deliveryd/src/compose.ts',
    'who has stood writes classes',
    'publisher: p.termWrites,\n      names,\n      channels',
    'publisher: connections.vaultWrites, names, channels',
  ],
  [
    'apps/deliveryd/src/failure-ports.ts',
    'who has stood counts attempts',
    'publisher: o.termWrites',
    'publisher',
  ],
  [
    'apps/deliveryd/src/stores.ts',
    'who has stood displays',
    'termWrites(connections.spaceWrites, p.lease)',
    'connections.spaceWrites',
  ],
  ['apps/deliveryd/src/schedule-lodger.ts', 'who has stood arms timers', 'guard: p.guard,', ''],
].map(([file, what, from, to]) => ({ file, what, from, to, step: 5 }));

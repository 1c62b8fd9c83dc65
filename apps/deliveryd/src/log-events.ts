/**
 * Every `event` that a line of the log can bear, and what it says. Stable: match on it, never on the
 * text. One line per state change; what repeats is counted, not repeated.
 */
export const LOG_EVENTS: Readonly<Record<string, string>> = {
  'daemon.ready': 'it serves as holder of the lease',
  'daemon.exit': 'the last line of a process: why it ended, with code and exit code',
  'daemon.fault': 'nobody caught a fault; the daemon stops in order',
  'daemon.starved': 'the process did not run for a while; the broker is not to blame',
  'daemon.drain': 'an operator lets it finish and stop',
  'start.unanswered': 'the broker has left a question of the start unanswered, which is begun anew',
  'start.slow':
    'a step of a start or of a new term has run for ten seconds; nothing is handed over yet',
  'term.cut-off': 'a term of the lease was cut off and is begun anew',
  'bucket.end-lost': 'a bucket ends before what was seen of it, as after a power cut; it goes on',
  'bucket.loss-accepted':
    'rights were lost, or a bucket made anew, and the start was told to go on',
  'lease.acquired': 'it holds the lease, and how it got it',
  'lease.doubt': 'nobody can prove that the lease is held: nothing is written or answered',
  'lease.regained': 'the lease is held again',
  'lease.left': 'the row could not be released and ends by itself',
  'fence.refused': 'the broker refused a write for its fence: a successor, or something planted',
  'fence.room-made':
    'the account was too full for a fence, so the hand-over stream was purged; unconfirmed copies may come again',
  'shard.standby': 'it serves no shard, and takes over what others leave',
  'shard.taken': 'a shard that nobody served was taken over',
  'shard.not-taken': 'that failed and is tried again',
  'shard.lost': 'another daemon took a shard over',
  'observer.admitted': 'the $SYS pair was checked before the start',
  'http.listening': 'metrics and the status page are served',
  'link.lost': 'a connection to the broker is lost',
  'link.restored': 'it is back',
  'link.denied': 'the broker refused a subject to a credential',
  'link.credential-unavailable': 'there is no credential that may be presented',
  'link.credential-refused': 'the broker refuses the credential',
  'link.transport-refused': 'TLS with the broker fails, as for a certificate that has expired',
  'link.flooded':
    'an agent has aimed the messages of the named consumer at the daemon, megabytes a second',
  'link.connected': 'a connection was made',
  'link.closed': 'a connection was ended by this program',
  'credential.adopted': 'a renewed credential is in force',
  'credential.kept': 'the one in the store was refused; the one before stays',
  'store.differs': 'the manager renews other files than this daemon reads',
  'clock.apart': 'the clock of this machine is 30 s or more ahead of the broker’s, or behind it',
  'store.changed': 'somebody has changed settings of a stream or bucket; no daemon starts on them',
  'store.dropping':
    'somebody has put a limit on the member store by which the broker drops entries',
  'store.missing': 'the member store is gone, with all that waited in it',
  'store.present': 'a stream of its name is there again',
  'fan-out.phase': 'fan-out began, stopped or goes on, and why',
  'fan-out.evicted': 'posts left the channel stream before they were copied',
  'fan-out.quarantined': 'a post that no copy can be made of was put aside',
  'fan-out.store-recreated': 'the channel stream is another one than the cursor counts in',
  'registry.loaded': 'the memberships are known',
  'registry.rebase': 'memberships are carried over to a new channel stream',
  'registry.conflict': 'a row was changed by somebody else at the same time; tried again',
  'registry.foreign-change': 'a row was changed by another writer',
  'registry.backing-off': 'a join or leave waits for the store',
  'registry.lost': 'posts that a join could not catch up on',
  'registry.store-recreated': 'the bucket of memberships was made anew under the daemon',
  'registry.end-lost': 'the channel stream ends before the place of a join: another term begins',
  'registry.channel-stream-recreated': 'the channel stream was made anew under the daemon',
  'reader.dead-letters': 'entries of a member became dead letters, by reason',
  'reader.dead-letters-full':
    'a member has as many dead letters as it may: what it refuses further stays in its store',
  'reader.durables-corrected': 'durables of members were missing or had other settings',
  'reader.end-lost':
    'the hand-over stream had lost its end, as by a power cut; those sequences were used up',
  'reader.copies-held':
    'a cluster: nothing is handed over by durable until all durables are known to lie within their stream',
  'reader.durables-silent':
    'a cluster: some durables did not say where they stand, and are not waited for any longer',
  'reader.junk':
    'the hand-over stream is emptied, for it is full of junk; unconfirmed copies come again',
  'reader.retraction-late': 'copies could not be taken back in time; it goes on trying',
  'rights.unsettled':
    'a retirement is in force, and what its agent had is not all removed yet; tried again',
  'member.disposed': 'entries of a retired member were removed',
  'member.held': 'an operator holds back what is stored for a member',
  'member.resumed': 'an operator ended that',
  'entry.released': 'an operator handed one entry over',
  'dead-letters.retry': 'an operator gave dead letters back to their members',
  'dead-letters.drop': 'an operator threw dead letters away',
  'principal.evicted': 'connections were ended on request',
  'endpoint.fault': 'a request could not be answered for a fault of the daemon',
  'contracts.unpublished': 'the contracts were not published; nobody needs them who asks describe',
  'timers.serving': 'timers are armed',
  'timers.stopped': 'the schedule writer was stopped',
  'timers.unavailable': 'broker, streams or credential allow no schedules: no timer is armed',
  'timers.backing-off': 'the schedule writer failed and starts again later',
  'timers.down': 'it has not served for five seconds since',
  'timers.refused': 'a timer request was refused',
  'timers.passed-over': 'the durable of an endpoint had passed over fires; they were fired again',
  'timers.rearmed': 'a timer that the broker had lost was armed again',
  'timers.overdue': 'timers are due and did not fire',
  'timers.unheard':
    'fires wait for an endpoint whose durable has no leader: start the brokers that are down',
  'timers.not-compared': 'armed timers could not be compared with waiting ones',
  'disconnects.unheard':
    'the observer cannot listen for ended connections, and why: a direct attachment runs out instead',
  'feed.serving': 'the display feed of memberships is written',
  'feed.down': 'it is not, and why; delivery does not need it',
  'manager.started': 'the manager runs',
  'manager.note': 'what a command would say at the terminal: its mesh, or a lock that it waits for',
  'manager.owner': 'it owns the renewal of credentials',
  'manager.standby': 'another manager owns it',
  'manager.refused': 'the daemon reads another store than the one that is renewed',
  'manager.failing': 'credentials are not renewed, and why',
  'manager.renewed': 'credentials were signed again',
  'manager.adopted': 'the daemon has them in force',
  'manager.revoked-again':
    'the broker did not refuse so many revoked keys, and was told them: it had forgotten them, or a command was cut off and is to be repeated',
  'manager.not-revoked':
    'the broker does not refuse so many revoked keys, and could not be told; said once, and tried until it works: see `cotal doctor`',
  'manager.revocations-unread':
    'that file cannot be read: until it can, no broker is told revoked keys again, and none of their reads is ended',
  'manager.durables-moved':
    'a broker of the cluster follows that stream no more: so many of the `found` durables that it led were `moved` to another',
  'manager.reads-ended': 'so many reads of history that no rights cover were ended',
  'manager.pulls-ended':
    'a broker may have let revoked keys in: all pulls at so many durables of their agents were ended',
  'manager.pull-stays':
    'that has failed for a durable, or the notes of such keys cannot be read; it is tried again at each look',
  'manager.read-stays':
    'a read of history that no rights bound cannot be ended; it says what to do',
  'manager.exit': 'the manager ended',
};

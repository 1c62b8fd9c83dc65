import {
  bearsBrokerHeader,
  hasAckReply,
  headerBlockOf,
  type Link,
  type LinkSubscription,
  type Msg,
  within,
} from '@plane3/link';
import {
  done,
  isPlane3Error,
  type Lifecycle,
  lifecycleKey,
  type Outcome,
  replySubject,
  thrownText,
} from '@plane3/protocol';
import { Admission } from '../admission.ts';
import {
  type CommandTable,
  DELIVERY_COMMANDS,
  DESCRIBE_COMMAND,
  describeDocument,
  type Identity,
} from '../contract.ts';
import {
  ASK_EACH_KIND,
  encodeEnvelope,
  OTHER_SHARD_KIND,
  type Reply,
  type ReplyError,
} from '../envelope.ts';
import { NonceCache } from '../nonces.ts';
import {
  type Call,
  type JudgeSettings,
  judgeRequest,
  type Refusal,
  refuseUnread,
  type Verdict,
} from '../server.ts';
import type { DeliveryHandlers, Handler, HandlerContext, HandlerResult } from '../types.ts';
import { type StepAside, WORK_LIMITS, type WorkLimits, WorkQueue } from '../work-queue.ts';

/** No handler is given longer than this, whatever its caller asks. */
const DEADLINE_MAX_MS = 60_000;
/** How long `stop` waits for running handlers after it has aborted them. */
const STOP_WAIT_MS = 500;

/** Something that should not have happened; for the host's log. Never content. */
export interface EndpointFault {
  readonly kind: 'handler-threw' | 'result-invalid' | 'reply-not-sent';
  readonly command: string;
  readonly detail: string;
}

export interface ServeOptions extends Identity {
  readonly link: Link;
  /** `cotal.<space token>`. */
  readonly prefix: string;
  readonly commands: DeliveryHandlers;
  /** Queue group on the class rail; default the endpoint's name. */
  readonly queue?: string;
  /**
   * Who is to answer a request on the class rail that instances of other groups hear as well.
   * Default: this one. `each`: every one of them has a part of the answer, and must be asked on its
   * own rail; this one says so. What cannot be read goes by its caller alone.
   */
  readonly answers?: (r: ClassRequest) => 'this' | 'another' | 'each';
  /** Whether only another instance may carry it out. Such a request is refused: any caller can choose this one's rail. */
  readonly isMisdirected?: (r: ClassRequest) => boolean;
  /** For callers that cannot look it up: whom to ask then. `null`: a part that nobody serves now. */
  readonly instances?: () => Promise<readonly (string | null)[] | undefined>;
  /**
   * Whether this process may still answer: the lease is trusted. Consulted before each handler and
   * before each reply; while it says no there is no answer at all, but those of a stop that `refuses`.
   */
  readonly gate?: () => boolean;
  readonly onFault?: (fault: EndpointFault) => void;
  readonly limits?: WorkLimits;
  /** So much of one caller's requests is read in a second, the others are refused; default 1 MiB. */
  readonly callerBytesPerS?: number;
  readonly deadlineMaxMs?: number;
  readonly table?: CommandTable;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs?: () => number;
}

export interface ClassRequest {
  /** Empty while it could not be read. */
  readonly command: string;
  readonly caller: Lifecycle;
  readonly args: unknown;
}

interface Entered {
  readonly arrivedAtMs: number;
  readonly isForEach: boolean;
  readonly stepAside: StepAside;
}

type Addressee = Pick<Call, 'caller' | 'nonce' | 'requestId' | 'replyExpected'> &
  Partial<Pick<Call, 'command'>>;

type Count =
  | 'received'
  | 'executed'
  | 'failed'
  | 'unread'
  | 'ignored'
  | 'refused'
  | 'untrusted'
  | 'exhausted'
  | 'late'
  | 'unsent';

export interface EndpointStats {
  readonly counts: Readonly<Record<Count, number>>;
  /** Refusals by code. */
  readonly refusals: Readonly<Record<string, number>>;
  readonly running: number;
  readonly waiting: number;
}

const failure = (
  code: ReplyError['code'],
  message: string,
  outcome: ReplyError['outcome'],
): HandlerResult => ({ ok: false, code, message, outcome });

const askEach = (instances: readonly (string | null)[] | undefined): HandlerResult => ({
  ok: false,
  code: 'failed-precondition',
  message: 'every shard has a part of the answer: ask each instance on its own rail',
  outcome: 'not-executed',
  details: [{ kind: ASK_EACH_KIND, ...(instances === undefined ? {} : { instances }) }],
});

const MISDIRECTED = {
  kind: 'refusal',
  code: 'failed-precondition',
  message: 'that member is of another shard: ask on the class rail',
  outcome: 'not-executed',
  details: [{ kind: OTHER_SHARD_KIND }],
} as const;

const requestOf = (v: Call | Refusal): ClassRequest =>
  v.kind === 'call'
    ? { command: v.command.name, args: v.args, caller: v.caller }
    : { command: '', args: undefined, caller: v.caller };

/** A served endpoint: its class rail as a member of the queue group and its own instance rail. */
export class EndpointServer {
  readonly #o: ServeOptions;
  readonly #settings: JudgeSettings;
  readonly #nonces = new NonceCache();
  readonly #admission: Admission;
  readonly #queue: WorkQueue;
  /** One for each handler that runs. */
  readonly #running = new Set<AbortController>();
  readonly #counts: Record<Count, number> = {
    received: 0,
    executed: 0,
    failed: 0,
    unread: 0,
    ignored: 0,
    refused: 0,
    untrusted: 0,
    exhausted: 0,
    late: 0,
    unsent: 0,
  };
  readonly #refusals: Record<string, number> = {};
  #subscriptions: readonly LinkSubscription[] = [];
  /** Calls that wait or run. */
  readonly #open = new Set<Call>();
  #refuses = false;

  constructor(options: ServeOptions) {
    this.#o = options;
    this.#settings = {
      prefix: options.prefix,
      endpoint: options.endpoint,
      instanceId: options.instanceId,
      epoch: options.epoch,
      commands: options.table ?? DELIVERY_COMMANDS,
      deadlineMaxMs: options.deadlineMaxMs ?? DEADLINE_MAX_MS,
    };
    this.#admission = new Admission(options.callerBytesPerS);
    this.#queue = new WorkQueue(options.limits ?? WORK_LIMITS);
  }

  /** Both rails, accepted by the broker; after a refusal none is left. */
  async start(): Promise<Outcome<void, 'permission-denied'>> {
    const { link, prefix, endpoint, instanceId } = this.#o;
    const rails = [
      { subject: `${prefix}.ep.one.${endpoint}.*.*.*.*.*`, queue: this.#o.queue ?? endpoint },
      { subject: `${prefix}.ep.inst.${endpoint}.${instanceId}.*.*.*.*.*` },
    ];
    for (const { subject, queue } of rails) {
      const opened = await link.subscribe(
        subject,
        (m) => this.#arrived(m, queue !== undefined),
        queue === undefined ? {} : { queue },
      );
      if (opened.kind !== 'done') {
        await this.stop();
        return opened;
      }
      this.#subscriptions = [...this.#subscriptions, opened.value];
    }
    return done(undefined);
  }

  stats(): EndpointStats {
    return {
      counts: { ...this.#counts },
      refusals: { ...this.#refusals },
      running: this.#queue.running,
      waiting: this.#queue.waiting,
    };
  }

  /**
   * Takes nothing more, aborts what runs and waits for it, bounded.
   * @param o.refuses for a host that still holds its lease, and has shut the gate for this stop: what is open
   *   or on its way is told `unavailable`, past the gate. Else those callers wait until their deadlines.
   */
  async stop({ refuses = false } = {}): Promise<void> {
    this.#refuses = refuses;
    const heard = this.#subscriptions.map((s) => (refuses ? s.drain() : s.unsubscribe()));
    this.#subscriptions = [];
    if (refuses) for (const call of this.#open) this.#tellStopped(call, 'unknown');
    this.#open.clear();
    for (const run of this.#running) run.abort();
    await within(STOP_WAIT_MS, Promise.all([...heard, this.#queue.drain()]));
  }

  #trusted(): boolean {
    try {
      return this.#o.gate?.() ?? true;
    } catch {
      return false; // A gate that cannot tell does not let anything through.
    }
  }

  #arrived(m: Msg, onClassRail: boolean): void {
    this.#counts.received++;
    if (hasAckReply(m)) {
      this.#counts.ignored++;
      return;
    }
    const admitted = this.#admission.decide({
      subject: m.subject,
      headerBytes: headerBlockOf(m)?.length ?? 0,
      bearsBrokerHeader: bearsBrokerHeader(m),
      body: m.data,
      nowMs: performance.now(),
    });
    if (admitted !== 'read') this.#counts.unread++;
    if (admitted === 'drop') return;
    const verdict = admitted === 'read' ? this.#judge(m) : this.#unread(m, onClassRail);
    const who =
      verdict.kind !== 'ignore' && onClassRail ? this.#o.answers?.(requestOf(verdict)) : 'this';
    if (verdict.kind === 'ignore' || who === 'another') this.#counts.ignored++;
    else if (this.#refuses)
      this.#tellStopped(verdict, verdict.kind === 'refusal' ? verdict.outcome : 'not-executed');
    else if (verdict.kind === 'refusal') this.#refuse(verdict);
    else if (this.#o.isMisdirected?.(requestOf(verdict)))
      this.#refuse({ ...verdict, ...MISDIRECTED });
    else this.#enqueue(verdict, who === 'each');
  }

  #judge(m: Msg): Verdict {
    return judgeRequest(this.#settings, this.#nonces, {
      subject: m.subject,
      headerNames: m.headers?.keys() ?? [],
      body: m.data,
      nowMs: (this.#o.nowMs ?? Date.now)(),
    });
  }

  #unread(m: Msg, onClassRail: boolean): Verdict {
    // An instance of another group counts for itself, and may be the one that was meant.
    const isHeardByOthers = onClassRail && this.#o.answers !== undefined;
    return refuseUnread(this.#settings, m.subject, isHeardByOthers ? 'unknown' : 'not-executed');
  }

  #enqueue(call: Call, isForEach: boolean): void {
    const arrivedAtMs = performance.now();
    this.#open.add(call);
    const taken = this.#queue.offer(lifecycleKey(call.caller), (stepAside) =>
      this.#run(call, { arrivedAtMs, isForEach, stepAside }).finally(() => this.#open.delete(call)),
    );
    if (taken) return;
    this.#open.delete(call);
    this.#counts.exhausted++;
    this.#answer(call, failure('resource-exhausted', 'too many requests wait', 'not-executed'));
  }

  #refuse(r: Refusal): void {
    this.#countRefusal(r.code);
    this.#answer(r, { ok: false, ...pick(r) });
  }

  /** Past the gate. */
  #tellStopped(to: Addressee, outcome: ReplyError['outcome']): void {
    this.#countRefusal('unavailable');
    this.#send(to, failure('unavailable', 'this instance has stopped serving', outcome));
  }

  #countRefusal(code: ReplyError['code']): void {
    this.#counts.refused++;
    this.#refusals[code] = (this.#refusals[code] ?? 0) + 1;
  }

  async #run(call: Call, { arrivedAtMs, isForEach, stepAside }: Entered): Promise<void> {
    if (!this.#trusted()) {
      this.#counts.untrusted++;
      return;
    }
    const leftMs = call.deadlineMs - (performance.now() - arrivedAtMs);
    if (leftMs <= 0) {
      this.#counts.late++;
      this.#answer(call, failure('deadline-exceeded', 'it passed in the queue', 'not-executed'));
      return;
    }
    const run = new AbortController();
    let isLate = false;
    const timer = setTimeout(() => {
      this.#counts.late++;
      isLate = true;
      run.abort();
      this.#answer(call, failure('deadline-exceeded', 'it passed in the handler', 'unknown'));
    }, leftMs);
    const result = isForEach
      ? askEach(await this.#o.instances?.())
      : await this.#handle(call, run, { deadlineMs: leftMs, stepAside });
    clearTimeout(timer);
    this.#counts[result.ok ? 'executed' : 'failed']++;
    if (!isLate) this.#answer(call, result);
  }

  async #handle(
    call: Call,
    run: AbortController,
    context: Pick<HandlerContext, 'deadlineMs' | 'stepAside'>,
  ): Promise<HandlerResult> {
    const { name } = call.command;
    if (name === DESCRIBE_COMMAND)
      return { ok: true, data: describeDocument(this.#o, this.#settings.commands) };
    const handlers = this.#o.commands as Readonly<Record<string, Handler | undefined>>;
    const handler = Object.hasOwn(handlers, name) ? handlers[name] : undefined;
    if (handler === undefined)
      return failure('unimplemented', `${name} is not served here`, 'not-executed');
    this.#running.add(run);
    try {
      const { caller, from, args } = call;
      const result = await handler({ caller, from, signal: run.signal, ...context }, args);
      if (!result.ok) return result;
      const check = call.command.checkOutput(result.data);
      if (check.ok) return result;
      this.#fault('result-invalid', name, check.why);
      return failure('contract-invalid', `result: ${check.why}`, 'executed');
    } catch (error) {
      this.#fault('handler-threw', name, thrownText(error));
      return failure('internal', `${name} failed`, 'unknown');
    } finally {
      this.#running.delete(run);
    }
  }

  #answer(to: Addressee, result: HandlerResult): void {
    if (!to.replyExpected) return;
    if (this.#trusted()) this.#send(to, result);
    else this.#counts.untrusted++;
  }

  #send(to: Addressee, result: HandlerResult): void {
    if (!to.replyExpected) return;
    const { endpoint, instanceId, epoch, link, prefix } = this.#o;
    const subject = replySubject(prefix, {
      endpoint,
      instanceId,
      epoch,
      caller: to.caller,
      nonce: to.nonce,
    });
    try {
      let body = encodeEnvelope(replyOf(to.requestId, result));
      if (body.length > link.maxPayload) {
        const large = failure('resource-exhausted', 'the answer is too large', 'executed');
        body = encodeEnvelope(replyOf(to.requestId, large));
      }
      link.publish(subject, body);
    } catch (error) {
      this.#counts.unsent++;
      // The link tells of that once; a thousand callers would make a thousand lines of it.
      if (isPlane3Error(error) && error.code === 'broker-unreachable') return;
      const detail = thrownText(error);
      this.#fault('reply-not-sent', to.command?.name ?? '', detail);
    }
  }

  #fault(kind: EndpointFault['kind'], command: string, detail: string): void {
    try {
      this.#o.onFault?.({ kind, command, detail: detail.slice(0, 500) });
    } catch {
      // A broken listener of the host must not take the endpoint down.
    }
  }
}

const pick = (r: Refusal): ReplyError => ({
  code: r.code,
  message: r.message,
  outcome: r.outcome,
  ...(r.details === undefined ? {} : { details: [...r.details] }),
});

function replyOf(id: string, result: HandlerResult): Reply {
  if (result.ok) return { v: 1, id, ok: true, data: result.data };
  const { code, message, outcome, details } = result;
  const error = { code, message, outcome, ...(details ? { details: [...details] } : {}) };
  return { v: 1, id, ok: false, error };
}

/** Serves; `refused` names the rail that the broker does not allow. */
export async function serve(
  options: ServeOptions,
): Promise<Outcome<EndpointServer, 'permission-denied'>> {
  const server = new EndpointServer(options);
  const started = await server.start();
  return started.kind === 'done' ? done(server) : started;
}

import { isoTime, rfc3339 } from './clock.ts';
import { type ConsumerConfig, withDefaults } from './consumer.ts';
import { type ApiError, ERROR } from './errors.ts';
import type { JetStream, Kept } from './jetstream.ts';
import { remembered } from './remembered.ts';
import type { Stored } from './shelf.ts';
import type { StreamConfig } from './stream.ts';
import { Filter } from './subjects.ts';
import { extended, headerBlock, type Message } from './wire.ts';

const LIST_PAGE = 256;

type Query = Readonly<Record<string, unknown>>;
type Handler = (js: JetStream, kept: Kept, query: Query, rest: string) => object | string;

const NO_QUERY: Query = {};

const fail = (error: ApiError): object => ({ error });
const text = (x: unknown): string | undefined => (typeof x === 'string' ? x : undefined);
const number = (x: unknown): number | undefined => (typeof x === 'number' ? x : undefined);

/** By what stands before the name of the stream in the subject. */
const HANDLERS: Readonly<Record<string, Handler>> = {
  'STREAM.INFO': (js, kept, q) => streamInfo(js, kept, q),
  'STREAM.UPDATE': (js, kept, q) => {
    js.configure(kept, q as unknown as StreamConfig);
    return streamInfo(js, kept, {});
  },
  'STREAM.DELETE': (js, { stream }) => ({ success: js.removeStream(stream.name) }),
  'STREAM.PURGE': (_, kept, q) => purge(kept, q),
  'STREAM.MSG.GET': (_, kept, q) => getMessage(kept, q),
  'STREAM.MSG.DELETE': (_, { stream }, q) => {
    if (stream.config.deny_delete === true) return fail(ERROR.deleteDenied);
    return stream.shelf.remove(Number(q['seq'])) ? { success: true } : fail(ERROR.messageDelete);
  },
  'CONSUMER.CREATE': (js, kept, q) => createConsumer(js, kept, q),
  'CONSUMER.DURABLE.CREATE': (js, kept, q) => createConsumer(js, kept, q),
  'CONSUMER.INFO': (_, kept, __, name) =>
    kept.consumers.get(name)?.info() ?? fail(ERROR.consumerNotFound),
  'CONSUMER.DELETE': (js, kept, _, name) =>
    js.removeConsumer(kept, name) ? { success: true } : fail(ERROR.consumerNotFound),
  'CONSUMER.RESET': (_, kept, q, name) => {
    const consumer = kept.consumers.get(name);
    consumer?.reset({ consumer: 0, stream: Number(q['seq']) - 1 });
    consumer?.pump();
    return consumer?.info() ?? fail(ERROR.consumerNotFound);
  },
  'CONSUMER.LIST': (_, kept, q) => {
    const all = [...kept.consumers.values()];
    const offset = number(q['offset']) ?? 0;
    const page = all.slice(offset, offset + LIST_PAGE);
    const consumers = page.filter((c) => !c.vacant).map((c) => c.info());
    const missing = page.filter((c) => c.vacant).map((c) => c.name);
    return { total: all.length, offset, limit: LIST_PAGE, consumers, missing };
  },
  'CONSUMER.NAMES': (_, kept) => {
    const consumers = [...kept.consumers.keys()];
    return { total: consumers.length, offset: 0, limit: LIST_PAGE, consumers };
  },
};

interface Call {
  readonly what: string;
  readonly stream: string;
  /** Name of a consumer. */
  readonly rest: string;
}

const CALLS_MAX = 1_024;

const callOf = remembered(CALLS_MAX, (operation: string): Call => {
  const [, what = '', stream = '', rest = ''] =
    /^((?:STREAM|CONSUMER)\.(?:MSG\.|DURABLE\.)?[A-Z]+)\.([^.]+)\.?(.*)$/.exec(operation) ?? [];
  return { what, stream, rest };
});

/** Whether anybody answers such a request. */
export function answerApi(js: JetStream, operation: string, m: Message): boolean {
  const query = read(m.body);
  if (operation.startsWith('DIRECT.GET.')) return directGet(js, operation, query, m.reply);
  if (operation === 'STREAM.NAMES' || operation === 'STREAM.LIST' || operation === 'INFO') {
    js.reply(m.reply, overview(js, operation));
    return true;
  }
  const { what, stream, rest } = callOf(operation);
  if (query === undefined) js.reply(m.reply, fail(ERROR.invalidJson));
  else if (what === 'STREAM.CREATE') js.reply(m.reply, createStream(js, query));
  else {
    const handler = HANDLERS[what];
    if (handler === undefined) return false;
    const kept = js.streams.get(stream);
    kept?.stream.expire();
    js.reply(m.reply, kept ? handler(js, kept, query, rest) : fail(ERROR.streamNotFound));
  }
  return true;
}

function read(body: Buffer): Query | undefined {
  if (body.length === 0) return NO_QUERY;
  try {
    return JSON.parse(body.toString()) as Query;
  } catch {
    return undefined;
  }
}

function overview(js: JetStream, operation: string): object {
  const total = js.streams.size;
  if (operation === 'INFO') return { streams: total, consumers: 0, memory: 0, storage: 0 };
  const kept = [...js.streams.values()];
  const streams =
    operation === 'STREAM.NAMES'
      ? kept.map((k) => k.stream.name)
      : kept.map((k) => JSON.parse(streamInfo(js, k, {})) as object);
  return { total, offset: 0, limit: 1_024, streams };
}

function createStream(js: JetStream, q: Query): object | string {
  const config = q as unknown as StreamConfig;
  const there = js.streams.get(config.name);
  if (there !== undefined) {
    const same = Object.entries(config).every(
      ([k, v]) => JSON.stringify(there.stream.config[k]) === JSON.stringify(v),
    );
    return same ? streamInfo(js, there, {}) : fail(ERROR.streamNameInUse);
  }
  for (const { stream } of js.streams.values())
    if (config.subjects?.some((s) => stream.takes(s.split('.'))))
      return fail(ERROR.subjectsOverlap);
  return streamInfo(js, js.add(config), {});
}

function streamInfo(js: JetStream, { stream, consumers, ledSince }: Kept, q: Query): string {
  const { shelf } = stream;
  const first = shelf.get(shelf.first);
  const last = shelf.get(shelf.last);
  const filter = text(q['subjects_filter']);
  const at = (m: Stored | undefined): string =>
    m === undefined ? '0001-01-01T00:00:00Z' : rfc3339(m);
  const found: Record<string, number> = {};
  if (filter !== undefined) {
    const matching = new Filter([filter]);
    for (const [subject, seqs] of shelf.subjects)
      if (matching.matches(subject)) found[subject] = seqs.length;
  }
  const length = shelf.count === 0 ? 0 : shelf.last - shelf.first + 1;
  const removed = (): number[] =>
    Array.from({ length }, (_, i) => shelf.first + i).filter((seq) => !shelf.get(seq));
  // Put together by hand: every second request is for this, and nothing in it needs an escape.
  const state =
    `"messages":${shelf.count},"bytes":${shelf.bytes},"first_seq":${shelf.first},` +
    `"first_ts":"${at(first)}","last_seq":${shelf.last},"last_ts":"${at(last)}",` +
    `"num_deleted":${length - shelf.count},` +
    (q['deleted_details'] === true ? `"deleted":[${removed()}],` : '') +
    `"num_subjects":${shelf.subjects.size},"consumer_count":${consumers.size}` +
    (filter === undefined ? '' : `,"subjects":${JSON.stringify(found)}`);
  const page =
    filter === undefined
      ? '"total":0,"offset":0,"limit":0'
      : `"total":${Object.keys(found).length},"offset":0,"limit":100000`;
  return (
    `{"config":${stream.configText},"type":"io.nats.jetstream.api.v1.stream_info_response",` +
    `${page},"created":"${rfc3339(stream.created)}","state":{${state}},` +
    `"cluster":{"leader":"simulated","leader_since":"${ledSince}"},` +
    `"ts":"${isoTime(js.clock.wallMs())}"}`
  );
}

function purge({ stream }: Kept, q: Query): object {
  if (stream.config.deny_purge === true) return fail(ERROR.purgeDenied);
  const filter = text(q['filter']);
  const below = number(q['seq']) ?? Number.POSITIVE_INFINITY;
  const purged = stream.shelf.purge(new Filter(filter === undefined ? [] : [filter]), below);
  return { success: true, purged };
}

function find({ stream }: Kept, q: Query): Stored | undefined {
  const last = text(q['last_by_subj']);
  if (last !== undefined) {
    const seq = stream.shelf.lastPerSubject(new Filter([last])).at(-1);
    return seq === undefined ? undefined : stream.shelf.get(seq);
  }
  const since = text(q['start_time']);
  const next = text(q['next_by_subj']);
  const seq =
    since === undefined
      ? (number(q['seq']) ?? 1)
      : stream.shelf.all().find((m) => m.ms >= Date.parse(since))?.seq;
  if (seq === undefined) return undefined;
  return next === undefined ? stream.shelf.get(seq) : stream.shelf.next(new Filter([next]), seq);
}

function getMessage(kept: Kept, q: Query): object {
  const m = kept.stream.read(find(kept, q));
  if (m === undefined) return fail(ERROR.noMessage);
  return {
    message: {
      subject: m.subject,
      seq: m.seq,
      time: rfc3339(m),
      ...(m.headers === undefined ? {} : { hdrs: m.headers.toString('base64') }),
      ...(m.body.length === 0 ? {} : { data: m.body.toString('base64') }),
    },
  };
}

function createConsumer(js: JetStream, kept: Kept, q: Query): object {
  const config = q['config'] as ConsumerConfig | undefined;
  const name = config?.name ?? config?.durable_name;
  if (config === undefined || name === undefined) return fail(ERROR.badRequest);
  const there = kept.consumers.get(name);
  if (there === undefined) {
    if (q['action'] === 'update') return fail(ERROR.consumerDoesNotExist);
    const made = js.addConsumer(kept, config);
    const info = made.info();
    made.pump();
    return info;
  }
  const wanted = withDefaults(config);
  const differs = Object.entries(wanted).some(
    ([k, v]) => JSON.stringify(there.config[k]) !== JSON.stringify(v),
  );
  if (differs && q['action'] === 'create') return fail(ERROR.consumerExists);
  there.update(config);
  return there.info();
}

/** Answered beside the API, straight from the store, with the message's own headers. */
function directGet(js: JetStream, operation: string, q: Query | undefined, reply: string): boolean {
  const [, , name = '', ...subject] = operation.split('.');
  const kept = js.streams.get(name);
  if (kept === undefined || kept.stream.config.allow_direct !== true) return false;
  kept.stream.expire();
  const query = subject.length > 0 ? { last_by_subj: subject.join('.') } : (q ?? {});
  const batch = number(query['batch' as keyof typeof query]);
  if (batch !== undefined) batchGet(js, kept, query, reply);
  else {
    const m = kept.stream.read(find(kept, query));
    if (m === undefined) js.reply(reply, '', headerBlock('404 Message Not Found', []));
    else js.answer(reply, m.body, extended(m.headers, added(name, m)));
  }
  return true;
}

const added = (stream: string, m: Stored): [string, string | number][] => [
  ['Nats-Stream', stream],
  ['Nats-Subject', m.subject],
  ['Nats-Sequence', m.seq],
  ['Nats-Time-Stamp', rfc3339(m)],
];

function batchGet(js: JetStream, { stream, replica }: Kept, q: Query, reply: string): void {
  const shelf = replica?.() ?? stream.shelf;
  const filter = new Filter([text(q['next_by_subj']) ?? '>']);
  const batch = number(q['batch']) ?? 1;
  const bytesMax = number(q['max_bytes']) ?? Number.POSITIVE_INFINITY;
  let last = 0;
  let bytes = 0;
  let m = stream.read(shelf.next(filter, number(q['seq']) ?? 1));
  if (m === undefined) {
    js.reply(reply, '', headerBlock('404 No Results', []));
    return;
  }
  for (let n = 0; n < batch && m !== undefined && bytes < bytesMax; n++) {
    const pending = shelf.countFrom(filter, m.seq + 1);
    const more: [string, string | number][] = [
      ...added(stream.name, m),
      ['Nats-Num-Pending', pending],
      ['Nats-Last-Sequence', last],
    ];
    js.answer(reply, m.body, extended(m.headers, more));
    bytes += m.body.length;
    last = m.seq;
    m = shelf.next(filter, last + 1);
  }
  const left = m === undefined ? 0 : shelf.countFrom(filter, m.seq);
  const end: [string, number][] = [
    ['Nats-Num-Pending', left],
    ['Nats-Last-Sequence', last],
  ];
  js.reply(reply, '', headerBlock('204 EOB', end));
}

import {
  type ApiRefusal,
  CONSUMER_LIST_TIMEOUT_MS,
  JetStreamApi,
  type Link,
  type Msg,
} from '@plane3/link';
import {
  done,
  type Outcome,
  refused,
  thrownText,
  unknown,
  WALK_CONSUMER_PREFIX,
} from '@plane3/protocol';
import type { AdminLinks } from './links.ts';

/** Pieces stay well below what a broker takes as one message by default. */
const PIECE_BYTES = 128 << 10;
/** A broker that sends no further piece within this has stopped. */
const SILENCE_MS = 15_000;
/** The last answer of a restore comes after the broker has read the whole store, as at its start. */
const RESTORED_WITHIN_MS = 60 * 60_000;
/** Together the five seconds after which a broker gives a transfer up. */
const UNHEARD = { triesMax: 100, everyMs: 50 };
const ERROR_STATUS_MIN = 400;

/** What a copy needs beside its bytes, as the broker told it. */
export interface SnapshotHead {
  readonly config: Readonly<Record<string, unknown>>;
  readonly state: Readonly<Record<string, unknown>> & {
    readonly messages: number;
    readonly last_seq: number;
  };
}

/**
 * Copies a stream out, by default with its consumers, piece by piece. The head is of the moment it began.
 * What is stored or removed meanwhile may or may not be in the copy, so a row that is replaced may be
 * missing altogether: see `readLaterRows`. What `write` throws ends it.
 */
export async function copyOut(
  link: Link,
  stream: string,
  write: (piece: Uint8Array) => void,
  { withConsumers = true } = {},
): Promise<Outcome<SnapshotHead, ApiRefusal>> {
  const subject = `${link.inboxPrefix}.copy.${crypto.randomUUID()}`;
  let isOver = false;
  let settle: (o: Outcome<void, ApiRefusal>) => void = () => {};
  let fail: (e: unknown) => void = () => {};
  const whole = new Promise<Outcome<void, ApiRefusal>>((ok, no) => {
    settle = (o) => {
      isOver = true;
      ok(o);
    };
    fail = no;
  });
  whole.catch(() => {}); // it may fail before anybody waits for it
  let silence: NodeJS.Timeout | undefined;
  const heard = (): void => {
    clearTimeout(silence);
    silence = setTimeout(() => settle(unknown('the copy broke off')), SILENCE_MS);
  };
  const isOfFirst = firstTransfer();
  const pieces = await link.subscribe(subject, (m) => {
    if (isOver) return;
    heard();
    if (m.data.length === 0) {
      const status = m.headers?.code ?? 0;
      settle(
        status >= ERROR_STATUS_MIN
          ? unknown(`the copy ended with ${status} ${m.headers?.description}`)
          : done(undefined),
      );
      return;
    }
    if (!isOfFirst(m)) return settle(unknown('the broker sent two copies at once'));
    try {
      write(m.data);
    } catch (e) {
      fail(e);
      return;
    }
    m.respond(); // the broker sends on only for this
  });
  if (pieces.kind !== 'done') return pieces;
  try {
    const head = await new JetStreamApi(link, { timeoutMs: SILENCE_MS }).call<SnapshotHead>(
      `STREAM.SNAPSHOT.${stream}`,
      {
        deliver_subject: subject,
        chunk_size: PIECE_BYTES,
        no_consumers: !withConsumers,
      },
    );
    if (head.kind !== 'done') return head;
    heard();
    const end = await whole;
    return end.kind === 'done' ? head : end;
  } finally {
    clearTimeout(silence);
    pieces.value.unsubscribe();
  }
}

/**
 * A broker that is taking a token may do a call twice (ADR 133). Each piece asks for an answer at
 * `<its transfer>.<bytes>.<number>`, but for the last of a transfer, which asks for none.
 */
function firstTransfer(): (piece: Msg) => boolean {
  let first: string | undefined;
  let hasEnded = false;
  return ({ reply }) => {
    if (hasEnded) return false;
    hasEnded = !reply;
    if (!reply) return true;
    const transfer = reply.split('.').slice(0, -2).join('.');
    first ??= transfer;
    return transfer === first;
  };
}

/**
 * A cluster copies no stream while one of its consumers does not answer, and a walk of the schedule writer does not expire
 * while its broker is away. Ends those of a timer stream; whether that has worked the next copy tells.
 */
export async function endSilentWalks(links: AdminLinks, stream: string): Promise<void> {
  const link = await links.get('deprovisioner');
  const patient = new JetStreamApi(link, { timeoutMs: CONSUMER_LIST_TIMEOUT_MS });
  const listed = await patient.consumerList(stream, () => {});
  if (listed.kind !== 'done') return;
  const walks = listed.value.silent.filter((name) => name.startsWith(WALK_CONSUMER_PREFIX));
  await Promise.all(walks.map((name) => new JetStreamApi(link).consumerDelete(stream, name)));
}

/** On a cluster the subject of a transfer can be told before our broker knows who listens to it. */
async function sendPiece(link: Link, subject: string, piece: Uint8Array, timeout: number) {
  for (let tries = 1; ; tries++) {
    try {
      return await new Promise<Msg>((ok, no) => {
        const unlisten = link.onLost(() => no(new Error('the connection broke off')));
        link.nc.request(subject, piece, { timeout }).then(ok, no).finally(unlisten);
      });
    } catch (e) {
      const isUnheard = (e as { isNoResponders?(): boolean }).isNoResponders?.() === true;
      if (!isUnheard || tries === UNHEARD.triesMax) throw e;
      await new Promise((ok) => setTimeout(ok, UNHEARD.everyMs));
    }
  }
}

/** Makes a stream from a copy; there must be none of that name. Answers what the broker has now. */
export async function copyIn(
  link: Link,
  stream: string,
  head: SnapshotHead,
  pieces: Iterable<Uint8Array>,
): Promise<Outcome<SnapshotHead, ApiRefusal>> {
  const api = new JetStreamApi(link);
  const { config, state } = head;
  const opened = await api.call<{ deliver_subject: string }>(`STREAM.RESTORE.${stream}`, {
    config,
    state,
  });
  if (opened.kind !== 'done') return opened;
  const { deliver_subject: subject } = opened.value;
  const send = async (piece: Uint8Array, timeout: number) => {
    const answer = await sendPiece(link, subject, piece, timeout);
    return answer.data.length === 0 ? {} : (answer.json() as { error?: { description: string } });
  };
  try {
    for (const piece of pieces) {
      const { error } = await send(piece, SILENCE_MS);
      if (error !== undefined) return refused('rejected', error.description);
    }
    const { error } = await send(new Uint8Array(0), RESTORED_WITHIN_MS);
    if (error !== undefined) return refused('rejected', error.description);
  } catch (e) {
    return unknown(thrownText(e));
  }
  const now = await api.streamInfo(stream);
  return now.kind === 'done' ? done(now.value as unknown as SnapshotHead) : now;
}

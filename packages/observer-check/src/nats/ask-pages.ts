import type { Link, Msg } from '@plane3/link';
import { done, type Outcome, parseJson, refused, thrownText, unknown } from '@plane3/protocol';
import type { ListedConnection, ListingPage } from '../pages.ts';
import type { ListingRefusal } from '../ports.ts';
import { listingSubject } from '../rights.ts';

/** How long answers are gathered where more than one broker may send one. */
const GATHER_MS = 500;
/** Behind the last of a roster: that may lack a broker which has joined since. */
const UNNAMED_MS = 100;
/** No broker at all within this. */
const FIRST_ANSWER_MS = 2_000;

interface ConnectionsQuery {
  readonly subscriptions: boolean;
  readonly auth: true;
  readonly offset: number;
  readonly limit: number;
  /** Default: by their numbers. */
  readonly sort?: 'msgs_from' | 'subs';
  /** Only those that subscribe it. */
  readonly filter_subject?: string;
}

interface PagesRequest<C extends ListedConnection> {
  /** A connection under the observer's credential. */
  readonly link: Link;
  readonly account: string;
  readonly query: ConnectionsQuery;
  readonly connectionOf: (c: Json) => C | undefined;
  /** Names of all brokers, where they are known. */
  readonly roster: readonly string[] | undefined;
  /** For a question that is frequent, and whose wrong answer does no harm. */
  readonly trustsRoster?: true;
}

/**
 * One listing request, with a reply subject of its own. It ends once the only broker has answered,
 * or shortly after every known one.
 */
export async function askPages<C extends ListedConnection>(
  r: PagesRequest<C>,
): Promise<Outcome<readonly ListingPage<C>[], ListingRefusal>> {
  const { link } = r;
  const subject = listingSubject(r.account);
  const inbox = `${link.inboxPrefix}.${crypto.randomUUID().replaceAll('-', '')}`;
  const gathered = new Gathered(r);
  const undo = link.onDenied((d) => {
    if (d.operation === 'publish' && d.subject === subject)
      gathered.end(refused('permission-denied', subject));
  });
  const sub = await link.subscribe(inbox, (m) => gathered.take(m));
  if (sub.kind !== 'done') {
    undo();
    return sub;
  }
  try {
    const body = new TextEncoder().encode(JSON.stringify(r.query));
    link.publish(subject, body, { reply: inbox });
    return await gathered.answer();
  } catch (e) {
    return unknown(thrownText(e));
  } finally {
    undo();
    sub.value.unsubscribe();
  }
}

type Answer<C extends ListedConnection> = Outcome<readonly ListingPage<C>[], ListingRefusal>;

/** The answers to one request, until the last one that can come. */
class Gathered<C extends ListedConnection> {
  readonly #request: PagesRequest<C>;
  readonly #pages: ListingPage<C>[] = [];
  readonly #ended: Promise<Answer<C>>;
  #end: (a: Answer<C>) => void = () => {};
  #timer: NodeJS.Timeout | undefined;

  constructor(request: PagesRequest<C>) {
    this.#request = request;
    this.#ended = new Promise((ok) => {
      this.#end = ok;
    });
  }

  take(m: Msg): void {
    if (m.headers?.code === 503) {
      this.end(unknown('nobody serves the listing'));
      return;
    }
    const page = pageOf(m.data, this.#request.connectionOf);
    if (page === undefined) {
      this.end(refused('malformed', 'an answer is no page of a listing'));
      return;
    }
    if (this.#pages.length === 0) this.#endIn(GATHER_MS, () => done(this.#pages));
    this.#pages.push(page);
    if (!this.#isAll(page)) return;
    if (page.clustered && !this.#request.trustsRoster)
      this.#endIn(UNNAMED_MS, () => done(this.#pages));
    else this.end(done(this.#pages));
  }

  end(answer: Answer<C>): void {
    this.#end(answer);
  }

  answer(): Promise<Answer<C>> {
    if (this.#timer === undefined)
      this.#endIn(FIRST_ANSWER_MS, () => unknown('no broker answered'));
    return this.#ended.finally(() => clearTimeout(this.#timer));
  }

  #isAll(last: ListingPage<C>): boolean {
    const { roster } = this.#request;
    if (roster === undefined || roster.length === 0) return !last.clustered;
    return roster.every((name) => this.#pages.some((p) => p.serverName === name));
  }

  #endIn(ms: number, answer: () => Answer<C>): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#end(answer()), ms);
  }
}

export type Json = Partial<Record<string, unknown>>;
export const isJson = (x: unknown): x is Json => typeof x === 'object' && x !== null;
export const isCount = (x: unknown): x is number => Number.isSafeInteger(x) && (x as number) >= 0;

function pageOf<C extends ListedConnection>(
  bytes: Uint8Array,
  connectionOf: (c: Json) => C | undefined,
): ListingPage<C> | undefined {
  const json = parseJson(bytes);
  if (!json.ok || !isJson(json.value)) return undefined;
  const { server, data } = json.value;
  if (!isJson(server) || !isJson(data)) return undefined;
  const { id: serverId, name: serverName, cluster = '' } = server;
  const { total, offset, connections } = data;
  if (typeof serverId !== 'string' || typeof serverName !== 'string') return undefined;
  if (!isCount(total) || !isCount(offset) || !Array.isArray(connections)) return undefined;
  const listed: C[] = [];
  for (const c of connections as readonly unknown[]) {
    const one = isJson(c) ? connectionOf(c) : undefined;
    if (one === undefined) return undefined;
    listed.push(one);
  }
  return { serverId, serverName, clustered: cluster !== '', total, offset, connections: listed };
}

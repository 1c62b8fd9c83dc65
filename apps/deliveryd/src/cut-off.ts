import { accountStorage, JetStreamApi, type Link, NO_LEADER } from '@plane3/link';

const ASK_EVERY_MS = 5_000;
/** Together longer than an election among brokers, which takes up to nine seconds. */
const UNANSWERED_MAX = 4;
/** Now and then the leader's answer gets past a broker that denies it: so many acquit that broker. */
const ACQUITTALS = 4;

/**
 * A broker that is cut off from the others of its cluster keeps its clients and answers their pings, but
 * no question about a stream. One that led a stream until its write failed tells its clients for good that
 * nobody leads that one (ADR 107). A connection with either is made anew until it is with another broker.
 *
 * @param streams those that the connection cannot do without
 */
export function leaveCutOff(
  link: Link,
  streams: readonly string[],
  onLeave: (why: string) => void,
  everyMs = ASK_EVERY_MS,
): void {
  const api = new JetStreamApi(link);
  const inARow = { unanswered: 0, leaderless: 0 };
  let denied: string | undefined;
  let isAsking = false;
  const leave = async (why: string): Promise<void> => {
    onLeave(why);
    await link.dialAnother();
  };
  const ask = async (): Promise<void> => {
    if (isAsking || !link.connected) return;
    isAsking = true;
    const isUnanswered = (await accountStorage(api)).kind === 'unknown';
    const again = denied === undefined ? [] : Array<string>(ACQUITTALS).fill(denied);
    denied = isUnanswered ? undefined : await leaderlessOf(api, [...again, ...streams]);
    inARow.unanswered = isUnanswered ? inARow.unanswered + 1 : 0;
    inARow.leaderless = denied === undefined ? 0 : inARow.leaderless + 1;
    if (isUnanswered && inARow.unanswered % UNANSWERED_MAX === 0)
      await leave('its broker answers no question about a stream');
    // Half as often each time: it may be true, and each new connection interrupts what still works.
    else if (inARow.leaderless >= UNANSWERED_MAX && Number.isInteger(Math.log2(inARow.leaderless)))
      await leave(`its broker knows no leader of ${denied}`);
    isAsking = false;
  };
  const timer = setInterval(() => void ask(), everyMs).unref();
  link.onEvent((e) => e.kind === 'closed' && clearInterval(timer));
}

/** Not one whose answer is late: its leader may only be busy. */
async function leaderlessOf(
  api: JetStreamApi,
  streams: readonly string[],
): Promise<string | undefined> {
  for (const stream of streams)
    if ((await api.atSeq(stream, Number.MAX_SAFE_INTEGER)) === NO_LEADER) return stream;
  return undefined;
}

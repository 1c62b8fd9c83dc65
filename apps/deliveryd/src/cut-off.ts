import { accountStorage, JetStreamApi, type Link } from '@plane3/link';

const ASK_EVERY_MS = 5_000;
/** Together longer than an election among brokers, which takes up to nine seconds. */
const UNANSWERED_MAX = 4;

/**
 * A broker that is cut off from the others of its cluster keeps its clients and answers their pings, but
 * no question about a stream. A connection there is made anew until it is with another one.
 */
export function leaveCutOff(link: Link, onLeave: () => void, everyMs = ASK_EVERY_MS): void {
  const api = new JetStreamApi(link);
  let unanswered = 0;
  let isAsking = false;
  const ask = async (): Promise<void> => {
    if (isAsking || !link.connected) return;
    isAsking = true;
    const answer = await accountStorage(api);
    unanswered = answer.kind === 'unknown' ? unanswered + 1 : 0;
    if (unanswered === UNANSWERED_MAX) {
      unanswered = 0; // the client may dial the same one again at first, and it may only be busy
      onLeave();
      await link.redial(undefined, 'next');
    }
    isAsking = false;
  };
  const timer = setInterval(() => void ask(), everyMs).unref();
  link.onEvent((e) => e.kind === 'closed' && clearInterval(timer));
}

// A broker whose disk fails a read answers that there is no such message. What it counts by subject it has in memory, and
// a message that it does give is the right one. These reads ask until one of the two bears the "none" out (ADR 101).
import { done, type Outcome, unknown } from '@plane3/protocol';
import type { ApiRefusal, JetStreamApi } from './api.ts';
import type { StoredMessage } from './stored-message.ts';

export type ProvingApi = Pick<JetStreamApi, 'lastOf' | 'nextOf' | 'hasSubject'>;
type Read = Outcome<StoredMessage | undefined, ApiRefusal>;

/** Between two questions a message may come, and go again. */
const TRIES_MAX = 3;

/** Like `lastOf`, with one more call for `undefined`. Needs `STREAM.INFO`. */
export function provedLastOf(api: ProvingApi, stream: string, subject: string): Promise<Read> {
  // For `>` alone the broker reads its last sequence, whose message may be gone.
  const filter = subject === '>' ? '*.>' : subject;
  return proved(
    stream,
    () => api.lastOf(stream, filter),
    () => api.hasSubject(stream, filter),
  );
}

/** Like `nextOf`, with one or two more calls for `undefined`. Needs `STREAM.INFO`. */
export function provedNextOf(
  api: ProvingApi,
  stream: string,
  subject: string,
  fromSeq: number,
): Promise<Read> {
  return proved(
    stream,
    () => api.nextOf(stream, subject, fromSeq),
    async () => {
      if (fromSeq <= 1) return api.hasSubject(stream, subject);
      const last = await provedLastOf(api, stream, subject);
      return last.kind === 'done' ? done((last.value?.seq ?? -1) >= fromSeq) : last;
    },
  );
}

async function proved(
  stream: string,
  read: () => Promise<Read>,
  isThere: () => Promise<Outcome<boolean, ApiRefusal>>,
): Promise<Read> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const found = await read();
    if (found.kind !== 'done' || found.value !== undefined) return found;
    const there = await isThere();
    if (there.kind !== 'done') return there;
    if (!there.value) return found;
  }
  return unknown(`the broker cannot read a message of ${stream}`);
}

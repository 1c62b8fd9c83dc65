import type { Link } from '@plane3/link';
import { done, type Outcome, parseJson, refused, thrownText, unknown } from '@plane3/protocol';
import type { ConnectionKicker, KickRefusal } from '../ports.ts';
import { KICK_SUBJECT } from '../rights.ts';

const ANSWER_MAX_MS = 2_000;

/** Ends connections by `$SYS`, under the evictor's credential (wire contract section 7). */
export class NatsConnectionKicker implements ConnectionKicker {
  readonly #link: Link;

  constructor(link: Link) {
    this.#link = link;
  }

  async kick(
    serverId: string,
    cid: number,
  ): Promise<Outcome<'disconnected' | 'was-gone', KickRefusal>> {
    if (!this.#link.connected) return unknown('disconnected');
    const subject = KICK_SUBJECT.replace('*', serverId);
    let denied = false;
    const stop = this.#link.onDenied((d) => {
      denied ||= d.operation === 'publish' && d.subject === subject;
    });
    try {
      const body = JSON.stringify({ cid });
      const answer = await this.#link.nc.request(subject, body, { timeout: ANSWER_MAX_MS });
      const json = parseJson(answer.data);
      // The only failure a broker tells: it has no such connection.
      const failed = json.ok && (json.value as { error?: unknown } | null)?.error !== undefined;
      return done(failed ? 'was-gone' : 'disconnected');
    } catch (e) {
      await this.#link.flush(); // the request fails before the reason is told
      if (denied) return refused('permission-denied', subject);
      return unknown(thrownText(e));
    } finally {
      stop();
    }
  }
}

import { done, judgePost, type Lifecycle, type Outcome, principalId } from '@plane3/protocol';
import { judgeHeard } from './copies.ts';
import type { HistoryReader, HistoryRefusal } from './history.ts';
import type { JoinReport } from './join-machine.ts';
import type { Mailbox } from './mailbox.ts';
import type { History } from './model.ts';
import { historyUnknown } from './notices.ts';
import { rawOf } from './receiver.ts';
import { historyPost } from './shown.ts';

export interface PastPorts {
  readonly reader: HistoryReader;
  readonly mailbox: Mailbox;
  /** `cotal.<space token>`. */
  readonly prefix: string;
  readonly lifecycle: Lifecycle;
}

/** What was posted before: to look at, or into the mailbox with a join. */
export class Past {
  readonly #p: PastPorts;

  constructor(ports: PastPorts) {
    this.#p = ports;
  }

  async read(channel: string, last: number): Promise<Outcome<History, HistoryRefusal>> {
    const read = await this.#p.reader.read(channel, { last });
    if (read.kind !== 'done') return read;
    const posts = read.value.posts.flatMap(({ seq, message: m }) => {
      const v = judgePost(this.#p.prefix, m.subject, m.data, rawOf(m).headerNames);
      if (v.kind !== 'post') return [];
      return [historyPost({ channel, from: principalId(v.from), message: v.message }, seq)];
    });
    return done({ posts, more: read.value.more });
  }

  /** Up to where the live subscription, or the backstop, takes over. */
  async withJoin(report: JoinReport, last: number): Promise<void> {
    const { reader, mailbox, prefix, lifecycle } = this.#p;
    const { channel, joinCursor, frontier } = report;
    const read = await reader.read(channel, { last, upTo: joinCursor ?? frontier });
    if (read.kind !== 'done') {
      const why = read.kind === 'refused' ? `${read.reason}: ${read.detail}` : read.cause;
      mailbox.notice(historyUnknown(channel, why));
      return;
    }
    if (mailbox.hasLeft(channel)) return;
    for (const { seq, message } of read.value.posts) {
      const verdict = judgeHeard(prefix, lifecycle, rawOf(message));
      if (verdict.kind === 'post') mailbox.putHistory(verdict, seq);
    }
  }
}

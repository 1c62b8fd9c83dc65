import { bucketSubject, HEADER, type SpaceNames } from '@plane3/protocol';
import { headersOf, type Message } from '../broker/wire.ts';
import type { Line } from '../host/network.ts';
import type { Process } from '../host/process.ts';
import type { Ledger } from './ledger.ts';

/** Tells the auditor what no stream shows: who sent a message, and when. */
export class Ear {
  readonly #ledger: Ledger;
  /** How the subjects begin that each message is compared with. */
  readonly #heads: Readonly<Record<'fence' | 'hand' | 'dlv' | 'lease' | 'timer', string>>;
  /** Rows that no fence guards. */
  readonly #rows: RegExp;
  /** How the subject ends of a purge of the hand-over stream. */
  readonly #purge: string;
  /** By its subject: who wrote a shard's fence last. */
  readonly #fencers = new Map<string, Process | undefined>();

  constructor({ prefix, buckets, streams }: SpaceNames, ledger: Ledger) {
    this.#ledger = ledger;
    this.#purge = `.PURGE.${streams.dlv}`;
    this.#heads = {
      fence: `${prefix}.dinbox._fence.`,
      hand: `${prefix}.hand.`,
      dlv: `${prefix}.dlv.`,
      timer: `${prefix}.ept.`,
      lease: bucketSubject(buckets.lease, ''),
    };
    // Not the notes of a crash: whoever ends in order takes its own away, also in doubt.
    const state = `${buckets.state}\\.(?!.*crashes\\.|shards$)`;
    this.#rows = new RegExp(`^\\$KV\\.(${buckets.members}|${buckets.channels}|${state})`);
  }

  /** Before the broker does anything with it. */
  heard({ subject, headers }: Message, lineOf: () => Line | undefined, nowMs: number): void {
    const [heads, ledger] = [this.#heads, this.#ledger];
    if (subject.startsWith(heads.fence)) this.#fencers.set(subject, lineOf()?.process);
    if (subject.startsWith(heads.lease)) ledger.leases.writing(lineOf()?.process, nowMs);
    if (subject.startsWith('$SYS.REQ.')) ledger.saw('asked who listens after a disconnect');
    if (subject.endsWith(this.#purge)) ledger.saw('spent copies purged');
    const isDirect = subject.startsWith(heads.hand);
    const isArming = subject.startsWith(heads.timer) && subject.endsWith('.armed');
    const isUnfenced = isDirect || isArming || this.#rows.test(subject);
    const line = isUnfenced || subject.startsWith(heads.dlv) ? lineOf() : undefined;
    if (line === undefined) return;
    if (isUnfenced) ledger.acted(line.process, subject, line.sentAtMs);
    if (isArming && !headersOf(headers).has(HEADER.msgId))
      ledger.timers.repairArriving(subject, line.sentAtMs, nowMs);
    const id = headersOf(headers).get(HEADER.entry);
    if (id === undefined) return;
    ledger.sent(id, line.sentAtMs);
    // No fence holds a direct frame back: those of a former holder are for its member to drop.
    if (isDirect && [...this.#fencers.values()].includes(line.process)) ledger.released(id);
  }
}

import type { StatusPart } from '@plane3/endpoint';
import type { Publisher } from '@plane3/link';
import { bucketStream, type SpaceNames } from '@plane3/protocol';
import { ScheduleWriter, type WriterEvent } from '@plane3/schedule-writer';
import { natsSessions } from '@plane3/schedule-writer/nats';
import type { Time } from './host.ts';
import type { Logger } from './log.ts';
import { schedulePart } from './schedule-part.ts';
import type { StandingLinks } from './standing-links.ts';

/** After a comparison that failed or had too much to do. */
const SOON_MS = 5_000;
/** Timers do not fire, or are not heard. */
const TROUBLES: readonly string[] = ['timers.unavailable', 'timers.overdue', 'timers.unheard'];
/** It backs off for a moment at each renewal of a credential: only what lasts is a warning. */
const DOWN_AFTER_MS = 5_000;

export function timerLog(
  log: Pick<Logger, 'info' | 'warn'>,
  timers: Pick<Time['timers'], 'after'>,
): (e: WriterEvent) => void {
  const component = 'schedule-writer';
  let cancel: (() => void) | undefined;
  let why = '';
  return (e) => {
    log[TROUBLES.includes(e.event) ? 'warn' : 'info']({ component, ...e }, e.event);
    if (e.event === 'timers.backing-off') {
      why = e.why;
      cancel ??= timers.after(DOWN_AFTER_MS, () =>
        log.warn({ event: 'timers.down', component, why }, 'no timer is armed'),
      );
    } else if (e.event === 'timers.serving' || e.event === 'timers.stopped') {
      cancel?.();
      cancel = undefined;
    }
  };
}

/** The schedule writer as a lodger: own connections, own supervisor, no way to reach delivery. */
export class ScheduleLodger {
  readonly #writer: ScheduleWriter;
  readonly #sinceMs = Date.now();

  constructor(p: {
    readonly links: StandingLinks;
    readonly names: SpaceNames;
    readonly log: Logger;
    readonly compareMs: number;
    readonly time: Time;
    /** Of a publisher: it sends only while the present term is trusted. */
    readonly guard: (publisher: Publisher) => Publisher;
  }) {
    const { links, names, log, compareMs } = p;
    const { streams, buckets } = names;
    this.#writer = new ScheduleWriter(
      {
        sessions: natsSessions({
          names,
          guard: p.guard,
          openSpace: () =>
            links.open('timers-space', 'delivery', [streams.timerRequests, streams.timers], {
              echo: false,
            }),
          openVault: () =>
            links.open('timers-vault', 'vault', [buckets.records, buckets.state].map(bucketStream)),
        }),
        ...p.time,
        random: Math.random,
        onEvent: timerLog(log, p.time.timers),
      },
      {
        prefix: names.prefix,
        reconcile: { everyMs: compareMs, soonMs: Math.min(compareMs, SOON_MS) },
      },
    );
  }

  start(): void {
    this.#writer.start();
  }

  stop(): Promise<void> {
    return this.#writer.stop();
  }

  part(): StatusPart {
    return schedulePart(this.#writer.status(), this.#sinceMs);
  }
}

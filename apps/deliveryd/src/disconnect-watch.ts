import { type Link, pause, within } from '@plane3/link';
import { type Disconnect, hearDisconnects, wasLastListener } from '@plane3/observer-check/nats';
import {
  handSubject,
  type LifecycleKey,
  lifecycleKey,
  parseLifecycle,
  thrownText,
} from '@plane3/protocol';
import type { Reader } from '@plane3/reader';
import { must } from './must.ts';
import { Observation, type ObserverWatch } from './observation.ts';
import { PacedTurns } from './paced-turns.ts';
import type { DaemonParts } from './shard-daemon.ts';

/** From one look at the observer's credential to the next; twice as long after each fault. */
const ADOPT_EVERY_MS = 1_000;
const BACK_OFF_MS_MAX = 30_000;
/** The member's next attach waits for the answer, and has a deadline of its own. */
const ANSWER_MS_MAX = 750;
/** For each question the broker looks through all subscriptions of the account, and an agent can make them many. */
const PACE = { runningMax: 4, waitingMax: 10_000, shareMax: 0.05 };

type Parts = Pick<DaemonParts, 'mesh' | 'names' | 'observer' | 'log'>;

/**
 * A disconnect is a detachment (wire contract section 5, ADR 62). One connection of the observer tells
 * all readers of this process. Delivery does not need it: without it an attachment runs out.
 */
export class DisconnectWatch {
  readonly #p: Parts;
  readonly #tell: Reader['disconnected'];
  readonly #stopping = new AbortController();
  readonly #turns = new PacedTurns<LifecycleKey>(PACE, this.#stopping.signal);
  #watch: ObserverWatch | undefined;

  constructor(p: Parts, tell: Reader['disconnected']) {
    this.#p = p;
    this.#tell = tell;
  }

  start(): void {
    void this.#supervise(this.#stopping.signal);
  }

  /** Waits for no dial: what that brings is closed at once. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#watch?.link.close();
  }

  async #supervise(stop: AbortSignal): Promise<void> {
    let faults = 0;
    while (!stop.aborted) {
      try {
        await this.#adopt();
        faults = 0;
      } catch (e) {
        const at = { event: 'disconnects.unheard', component: 'observer', reason: thrownText(e) };
        if (faults++ === 0 && !stop.aborted) this.#p.log.info(at, 'tried again');
      }
      await pause(Math.min(BACK_OFF_MS_MAX, ADOPT_EVERY_MS * 2 ** faults), stop);
    }
  }

  /** A connection ends with the credential that it began with: a renewed one needs a new dial. */
  async #adopt(): Promise<void> {
    const { mesh, observer } = this.#p;
    const next = await new Observation(mesh, observer).watch(this.#watch);
    if (next === this.#watch) return;
    const heard = await hearDisconnects(this.#on(next.link), (d) => this.#heard(next.link, d));
    const isKept = heard.kind === 'done' && !this.#stopping.signal.aborted;
    const spare = isKept ? this.#watch : next;
    if (isKept) this.#watch = next;
    await spare?.link.close();
    must('disconnects', heard);
  }

  #on(link: Link) {
    return { link, account: this.#p.observer.account, roster: this.#p.mesh.roster };
  }

  #heard(link: Link, gone: Disconnect): void {
    const lifecycle = parseLifecycle(`${gone.principal}.${gone.uid}`);
    if (lifecycle === undefined) return;
    const subject = handSubject(this.#p.names.prefix, lifecycle);
    const member = lifecycleKey(lifecycle);
    this.#turns.add(member, async () => {
      let asked: Promise<boolean> | undefined;
      await this.#tell(member, async () => {
        asked = wasLastListener(this.#on(link), gone, subject);
        return (await within(ANSWER_MS_MAX, asked)) === true;
      });
      await asked; // the broker is still at it
    });
  }
}

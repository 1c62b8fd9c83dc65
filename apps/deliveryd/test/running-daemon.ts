import { isPlane3Error } from '@plane3/protocol';
import { eventually, type Relay } from '@plane3/testkit';
import {
  createLogger,
  type Delivery,
  resolveMesh,
  resolveSettings,
  type SettingsInput,
  startDelivery,
} from '../src/index.ts';

export type WorldSettings = Omit<SettingsInput, 'space' | 'root'>;

/** Shrunk: a scenario fits into seconds. */
const SETTINGS: WorldSettings = { ackWaitMs: 5_000, detachGraceMs: 300 };
/** Refusals that end by themselves: the row of a daemon that was cut off expires. */
const waitsForExpiry = (e: unknown): boolean =>
  isPlane3Error(e) && (e.code === 'lease-held' || e.code === 'lease-not-expired');
const EXPIRY_MAX_MS = 60_000;

export interface LogLine {
  readonly event?: string;
  readonly component?: string;
  readonly msg?: string;
  readonly [key: string]: unknown;
}

const LINES_TOLD_MAX = 8;
export const serving = new Set<RunningDaemon>();

/** One daemon in this process; everything it says to the broker goes through `relay`. */
export class RunningDaemon {
  readonly relay: Relay;
  readonly log: LogLine[] = [];
  readonly #root: string;
  readonly #settings: WorldSettings;
  #delivery: Delivery | undefined;
  #ending: Promise<void> | undefined;

  constructor(root: string, relay: Relay, settings: WorldSettings) {
    this.#root = root;
    this.relay = relay;
    this.#settings = settings;
  }

  get delivery(): Delivery {
    if (this.#delivery === undefined) throw new Error('not started');
    return this.#delivery;
  }

  get incarnation(): string {
    return this.delivery.incarnation;
  }

  /** Repeats while only the row of a daemon that is gone stands in the way. */
  async start(): Promise<void> {
    const flags = { ...SETTINGS, ...this.#settings, space: 'main', root: this.#root };
    const settings = resolveSettings({ flags, env: {} });
    const options = {
      settings,
      log: createLogger({
        space: 'main',
        level: 'debug',
        destination: { write: (line: string) => void this.log.push(JSON.parse(line) as LogLine) },
      }),
      mesh: { ...resolveMesh(settings), servers: [this.relay.url] },
    };
    const started = await eventually(
      () => startDelivery(options).catch((e) => (waitsForExpiry(e) ? undefined : { failed: e })),
      { timeoutMs: EXPIRY_MAX_MS, everyMs: 100 },
    );
    if ('failed' in started) throw started.failed;
    this.#delivery = started;
    serving.add(this);
    // No start waits for presence, and until its first load has ended the daemon is `degraded`.
    const presence = () => started.status().parts['views']?.facts?.['presence'];
    await eventually(() => presence() !== 'loading: not-loaded');
  }

  /** Started, and neither stopped nor killed. */
  get isRunning(): boolean {
    return serving.has(this);
  }

  /** How often it has logged that event. */
  logged(event: string): number {
    return this.log.filter((l) => l.event === event).length;
  }

  /** Its state, the counters that are not 0, and the end of its log. */
  told(): string {
    return [this.delivery.status(), ...this.log.slice(-LINES_TOLD_MAX)]
      .map((what) => JSON.stringify(what, (_, value) => (value === 0 ? undefined : value)))
      .join('\n');
  }

  /**
   * As a SIGKILL looks from outside: from now on the broker hears nothing of it, so nothing is
   * taken back and the lease is not released.
   */
  kill(): void {
    this.relay.refuse(true);
    this.relay.cut();
    void this.end();
  }

  /** The orderly stop of a first signal. */
  stop(): Promise<void> {
    return this.end();
  }

  end(): Promise<void> {
    serving.delete(this);
    this.#ending ??= (async () => {
      await this.#delivery?.close();
      await this.relay.stop();
    })();
    return this.#ending;
  }
}

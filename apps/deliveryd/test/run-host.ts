import { type Link, openLink } from '@plane3/link';
import { mint, newUid, type ProfileArguments, type ProfileName } from '@plane3/space';
import { EndpointTimers, type Expiry } from '@plane3/timers';
import { must, NAMES, type World } from './world.ts';

/** An expiry, and when its run heard of it; milliseconds since the epoch. */
export interface Heard extends Expiry {
  readonly atMs: number;
}

/** One process of an endpoint that has runs which wait: its own credentials, its own links. */
export class RunHost {
  readonly timers: EndpointTimers;
  readonly instanceId: string;
  readonly heard: Heard[] = [];
  readonly space: Link;
  readonly #records: Link;

  private constructor(instanceId: string, space: Link, records: Link) {
    this.instanceId = instanceId;
    this.space = space;
    this.#records = records;
    const o = { names: NAMES, endpoint: 'flow', instanceId, epoch: '1', space, records };
    this.timers = new EndpointTimers(o);
  }

  /** `instanceId`: of a host that went, to take up its runs. */
  static async start(
    world: Pick<World, 'trust' | 'nats'>,
    instanceId: string = newUid(),
  ): Promise<RunHost> {
    const endpoint = 'flow';
    const space = await link(world, 'endpoint-author', { endpoint, instanceId });
    const records = await link(world, 'record-writer', { endpoint });
    return new RunHost(instanceId, space, records);
  }

  async listen(): Promise<void> {
    must(await this.timers.onExpired((e) => void this.heard.push({ ...e, atMs: Date.now() })));
  }

  /** Subject of one of its timers. */
  subject(timerId: string, verb: 'schedule' | 'armed' | 'fire'): string {
    return `${NAMES.prefix}.ept.flow.${this.instanceId}.1.${timerId}.${verb}`;
  }

  async stop(): Promise<void> {
    await this.timers.close();
    await Promise.all([this.space.close(), this.#records.close()]);
  }
}

async function link<P extends ProfileName>(
  world: Pick<World, 'trust' | 'nats'>,
  profile: P,
  args: ProfileArguments[P],
): Promise<Link> {
  const minted = await mint({ trust: world.trust, names: NAMES, profile, args });
  const bytes = new TextEncoder().encode(minted.creds);
  return openLink({
    name: profile,
    servers: [world.nats.url],
    transport: { kind: 'plain' },
    credentials: () => bytes,
  });
}

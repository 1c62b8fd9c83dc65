import { type ApiRefusal, BucketView, type Link } from '@plane3/link';
import {
  CHANNEL_DEFAULTS_KEY,
  type ChannelConfig,
  channelConfigSchema,
  type DeliveryClass,
  effectiveClass,
  type Outcome,
  parseRecord,
  type SpaceNames,
} from '@plane3/protocol';

/** The authoritative channel configuration (vault). */
export class ChannelDirectory {
  readonly view: BucketView<ChannelConfig>;

  constructor(link: Link, names: SpaceNames, freshnessMs: number) {
    this.view = new BucketView(link, names.buckets.channels, {
      parse: (bytes) => parseRecord(channelConfigSchema, bytes),
      freshnessMs,
    });
  }

  start(): Promise<Outcome<void, ApiRefusal>> {
    return this.view.start();
  }

  get isCurrent(): boolean {
    return this.view.state === 'current';
  }

  /** Of the record that gives the channel its class: it may say `durable`, so members get copies. */
  isUnreadable(channel: string): boolean {
    if (this.view.get(channel)?.value.deliveryClass !== undefined) return false;
    return this.view.mayBeUnreadable(channel) || this.view.mayBeUnreadable(CHANNEL_DEFAULTS_KEY);
  }

  classOf(channel: string): DeliveryClass {
    if (this.isUnreadable(channel)) return 'durable';
    return effectiveClass(
      this.view.get(channel)?.value,
      this.view.get(CHANNEL_DEFAULTS_KEY)?.value,
    );
  }
}

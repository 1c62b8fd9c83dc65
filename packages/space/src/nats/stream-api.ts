import {
  type ApiRefusal,
  doubtMissing,
  incarnationMark,
  incarnationOf,
  JetStreamApi,
  type Link,
  type StreamInfo,
} from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';
import type { StreamConfig } from '../streams.ts';

export interface StreamState {
  readonly incarnation: string;
  readonly config: Readonly<Record<string, unknown>>;
  readonly messages: number;
}

/** Once on they stay on: a broker refuses the whole update otherwise. */
const LASTING = ['allow_msg_ttl', 'allow_msg_schedules'] as const;

/** The calls that make and read back a stream. */
export class StreamApi {
  readonly #api: JetStreamApi;

  constructor(link: Link) {
    this.#api = new JetStreamApi(link);
  }

  async info(name: string): Promise<Outcome<StreamState, ApiRefusal>> {
    return doubtMissing(this.#api, name, await this.#call(`STREAM.INFO.${name}`));
  }

  create(config: StreamConfig): Promise<Outcome<StreamState, ApiRefusal>> {
    return this.#call(`STREAM.CREATE.${config.name}`, config);
  }

  /**
   * `have`: as it stands; an update takes away what it does not name. The stream keeps its incarnation,
   * although a broker (2.14.0) gives an updated one another time of creation at its next start.
   */
  update(config: StreamConfig, have: StreamState): Promise<Outcome<StreamState, ApiRefusal>> {
    const lasting = Object.fromEntries(LASTING.map((flag) => [flag, have.config[flag] === true]));
    const metadata = {
      ...(have.config['metadata'] as object),
      ...incarnationMark(have.incarnation),
    };
    return this.#call(`STREAM.UPDATE.${config.name}`, { ...lasting, ...config, metadata });
  }

  async #call(operation: string, config?: object): Promise<Outcome<StreamState, ApiRefusal>> {
    const answer = await this.#api.call<StreamInfo>(operation, config);
    if (answer.kind !== 'done') return answer;
    const { config: have, state } = answer.value;
    return done({
      incarnation: incarnationOf(answer.value),
      config: { ...have },
      messages: state.messages,
    });
  }
}

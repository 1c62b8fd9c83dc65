import { randomBytes } from 'node:crypto';
import {
  COMMAND_CLASS,
  DELIVERY_COMMANDS,
  DELIVERY_ENDPOINT,
  type DeliveryCalls,
  type DeliveryCommand,
  encodeEnvelope,
} from '@plane3/endpoint';
import { type Lifecycle, lifecycleKey, principalId, requestSubject } from '@plane3/protocol';
import type { WireClient } from './wire-client.ts';

export type Answered<T> =
  | { readonly kind: 'yes'; readonly data: T }
  | { readonly kind: 'no'; readonly code: string; readonly outcome: string }
  /** Nobody can say whether it was done. */
  | { readonly kind: 'silence' };

interface Reply {
  readonly id: string;
  readonly ok: boolean;
  readonly data?: unknown;
  readonly error?: { readonly code: string; readonly outcome: string };
}

/** So long an answer is waited for. */
export const CALL_MS = 3_000;

interface Sending {
  readonly instanceId?: string | undefined;
  readonly notAfterMs?: number;
  /** With that the subject of the request ends. */
  readonly onSent?: (nonce: string) => void;
}

/** Calls the delivery endpoint by the wire contract alone. */
export class Calls {
  readonly #client: WireClient;
  readonly #caller: Lifecycle;
  readonly #prefix: string;
  readonly #instanceToAsk: (() => string | undefined) | undefined;
  readonly #open = new Map<string, (r: Reply) => void>();

  /** `instanceToAsk`: for each call that names none; `undefined` is the class rail. */
  constructor(
    client: WireClient,
    prefix: string,
    caller: Lifecycle,
    instanceToAsk?: () => string | undefined,
  ) {
    this.#instanceToAsk = instanceToAsk;
    this.#client = client;
    this.#prefix = prefix;
    this.#caller = caller;
    client.subscribe(`${prefix}.ep.reply.*.*.*.${lifecycleKey(caller)}.*`, (m) => {
      const reply = JSON.parse(m.body.toString()) as Reply;
      this.#open.get(reply.id)?.(reply);
    });
  }

  /** With a deadline by the daemon's clock: once this has answered, it is not begun any more. */
  async dated<C extends DeliveryCommand>(
    command: C,
    args: DeliveryCalls[C]['args'],
    o: Pick<Sending, 'onSent'> = {},
  ): Promise<Answered<DeliveryCalls[C]['data']>> {
    const health = await this.call('health', {});
    if (health.kind !== 'yes') return health;
    return this.call(command, args, { ...o, notAfterMs: health.data.observedAt + CALL_MS });
  }

  call<C extends DeliveryCommand>(
    command: C,
    args: DeliveryCalls[C]['args'],
    { instanceId = this.#instanceToAsk?.(), notAfterMs, onSent }: Sending = {},
  ): Promise<Answered<DeliveryCalls[C]['data']>> {
    const known = DELIVERY_COMMANDS.get(command);
    const nonce = randomBytes(18).toString('base64url');
    onSent?.(nonce);
    const { actor } = this.#caller;
    const body = encodeEnvelope({
      v: 1,
      id: nonce,
      op: {
        endpoint: DELIVERY_ENDPOINT,
        command,
        inputDigest: known?.inputDigest,
        outputDigest: known?.outputDigest,
      },
      class: COMMAND_CLASS,
      replyExpected: true,
      args,
      from: { id: principalId(this.#caller), name: actor },
      deadlineMs: notAfterMs ?? CALL_MS,
    });
    const address = {
      endpoint: DELIVERY_ENDPOINT,
      command,
      caller: this.#caller,
      nonce,
      ...(instanceId === undefined ? {} : { instanceId }),
    };
    return new Promise((ok) => {
      const end = (a: Answered<DeliveryCalls[C]['data']>): void => {
        clearTimeout(timer);
        this.#open.delete(nonce);
        ok(a);
      };
      const timer = setTimeout(() => end({ kind: 'silence' }), CALL_MS);
      this.#open.set(nonce, (r) => {
        if (r.ok) end({ kind: 'yes', data: r.data as DeliveryCalls[C]['data'] });
        else end({ kind: 'no', code: r.error?.code ?? '', outcome: r.error?.outcome ?? '' });
      });
      this.#client.publish(requestSubject(this.#prefix, address), Buffer.from(body));
    });
  }
}

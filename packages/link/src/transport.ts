import { isIP } from 'node:net';
import type { TlsOptions } from '@nats-io/nats-core';

/**
 * How a connection is protected. Decided once, from the mesh record, and passed to every launch.
 *
 * `tls` demands TLS on every dial, also on reconnects and on servers that the broker names later:
 * a listener that greets in clear is left before a credential byte was sent. There is no value
 * that means "TLS if the other side happens to offer it".
 */
export type Transport =
  | { readonly kind: 'plain' }
  | {
      readonly kind: 'tls';
      /** PEM file; without it the system's authorities count. */
      readonly caFile?: string | undefined;
      /** The listener expects TLS before its greeting. */
      readonly handshakeFirst?: boolean | undefined;
      /** The name in the certificate, where it is not the host that is dialled. */
      readonly serverName?: string | undefined;
    };

/** Whoever writes `tls://` into an address means it; the client itself would go on in clear. */
export const demanded = (transport: Transport, servers: readonly string[]): Transport =>
  transport.kind === 'plain' && servers.some((s) => /^tls:/i.test(s)) ? { kind: 'tls' } : transport;

/** The client's option. `null` there means "in clear even where TLS is offered". */
export function tlsOptions(transport: Transport): TlsOptions | null {
  if (transport.kind === 'plain') return null;
  const { caFile, handshakeFirst, serverName } = transport;
  return {
    ...(caFile === undefined ? {} : { caFile }),
    ...(handshakeFirst === true ? { handshakeFirst } : {}),
    ...(serverName === undefined ? {} : named(serverName)),
  };
}

/**
 * Not in the client's type; it hands its options on to node:tls. That takes no address as `servername`, and
 * without one checks the certificate for `host`.
 */
const named = (name: string): object =>
  isIP(name) === 0 ? { servername: name } : { servername: '', host: name };

import type { LeaseRuntime } from '@plane3/lease';
import type { Publisher } from '@plane3/link';
import { unknown } from '@plane3/protocol';
import { withMethods } from './shard-ports.ts';

export const IN_DOUBT = unknown('the lease is not trusted now');

/**
 * The publisher, whose `publish` sends only while the present term is trusted. No fence holds a row back,
 * and a compare-and-set succeeds for whoever has read the row last: a holder that stood still would carry
 * out an old request over what the member has asked of its successor since. Asked at each message, as one
 * write of a row may be several with a read between them.
 */
export function termWrites(publisher: Publisher, lease: LeaseRuntime): Publisher {
  const { doubts } = lease.status();
  const mayWrite = (): boolean => lease.trusted() && lease.status().doubts === doubts;
  return withMethods(publisher, {
    publish: async (...message) => (mayWrite() ? publisher.publish(...message) : IN_DOUBT),
  });
}

import { type ApiRefusal, brokerTimeOf, JetStreamApi } from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';
import type { AdminLinks } from './links.ts';

/** By the clock that credentials expire by, in ms. */
export async function brokerNow(links: AdminLinks): Promise<Outcome<number, ApiRefusal>> {
  const api = new JetStreamApi(await links.get('provisioner'));
  const info = await api.streamInfo(links.names.streams.chat);
  return info.kind === 'done' ? done(brokerTimeOf(info.value)) : info;
}

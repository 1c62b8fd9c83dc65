import { atLeast } from '@plane3/protocol';
import { endsInStar } from '@plane3/space';

/** The oldest that was seen to filter a wider subscription which names a sender. 2.10.27 does not (ADR 117). */
const FILTERS_FROM = '2.14.0';

/** What to warn of where these read rights may reach deeper than they say, on a broker of that version. */
export function unprovedStars(read: readonly string[], version: string): string | undefined {
  const stars = read.filter(endsInStar);
  if (stars.length === 0 || atLeast(version, FILTERS_FROM)) return undefined;
  return `with ${stars.join(', ')} nats-server ${version} may let it hear all deeper channels too: name the channels, or run ${FILTERS_FROM} or newer`;
}

// Direct messages are addressed to a principal, and only their place tells which lifecycle they are for.
// The row keeps that place, since a durable can be lost.
import {
  type ApiRefusal,
  brokerTimeOf,
  incarnationOf,
  JetStreamApi,
  type StreamInfo,
} from '@plane3/link';
import { directDurable, done, type Lifecycle, type Outcome } from '@plane3/protocol';
import type { AgentRow } from '../agents.ts';
import type { AdminLinks } from './links.ts';

type Begin = AgentRow['directBegin'];

/** In the stream as it is now, which may be shorter or another one; `undefined`: nobody can tell. */
export function beginIn(
  stream: StreamInfo,
  recorded: Begin,
  incarnation = incarnationOf(stream),
): Begin {
  if (recorded === undefined) return undefined;
  const { state } = stream;
  const lastMs = Date.parse(state.last_ts);
  const isEndDated = state.messages > 0 && lastMs >= Date.parse(state.first_ts);
  // A restore may bring back more than the stream had when the lifecycle began.
  if (isEndDated && lastMs < recorded.at)
    return { ...recorded, incarnation, frontier: state.last_seq };
  if (incarnation === recorded.incarnation)
    return { ...recorded, frontier: Math.min(recorded.frontier, state.last_seq) };
  const isAllLater = state.messages === 0 || Date.parse(state.first_ts) > recorded.at;
  return isAllLater ? { ...recorded, incarnation, frontier: 0 } : undefined;
}

/** Of a lifecycle that begins now. */
export async function beginNow(links: AdminLinks): Promise<Outcome<Begin, ApiRefusal>> {
  const api = new JetStreamApi(await links.get('provisioner'));
  const info = await api.streamInfo(links.names.streams.dm);
  if (info.kind !== 'done') return info;
  const { state } = info.value;
  const at = brokerTimeOf(info.value);
  return done({ incarnation: incarnationOf(info.value), frontier: state.last_seq, at });
}

/** Of one that goes on: what its row does not tell, its durable does while that is there. */
export async function beginOf(
  links: AdminLinks,
  member: Lifecycle,
  recorded: Begin,
): Promise<Outcome<Begin, ApiRefusal>> {
  const { dm } = links.names.streams;
  const api = new JetStreamApi(await links.get('provisioner'));
  const info = await api.streamInfo(dm);
  if (info.kind !== 'done') return info;
  const known = beginIn(info.value, recorded);
  const found = await api.consumerInfo(dm, directDurable(member));
  if (found.kind !== 'done' || found.value.config.opt_start_seq === undefined)
    return done(found.kind === 'unknown' ? recorded : (known ?? recorded));
  const frontier = found.value.config.opt_start_seq - 1;
  // It may have been made when the stream had gone back.
  if (known !== undefined) return done({ ...known, frontier: Math.min(known.frontier, frontier) });
  return done({
    incarnation: incarnationOf(info.value),
    frontier,
    at: Date.parse(found.value.created),
  });
}

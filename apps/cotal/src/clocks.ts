import { CLOCK_TOLD_FROM_MS, clockAheadMs, JetStreamApi, openLink } from '@plane3/link';
import { isPlane3Error } from '@plane3/protocol';
import { mint, type Trust } from '@plane3/space';
import type { MeshContext } from './context.ts';

/** By a clock that is behind, the usual five minutes are over when it is signed. It is never written down. */
const LIFETIME_MS = 86_400_000;

/** In words, how this machine's clock differs from that of a broker elsewhere; `undefined`: hardly, or nobody tells. */
export async function clocksApart(mesh: MeshContext, trust: Trust): Promise<string | undefined> {
  if (mesh.record.broker === 'own') return undefined;
  const aheadMs = await askClock(mesh, trust).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    return 0; // whoever dials next says why
  });
  if (Math.abs(aheadMs) < CLOCK_TOLD_FROM_MS) return undefined;
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  return `the clock of this machine is ${seconds} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the broker's`;
}

async function askClock({ names, servers, transport }: MeshContext, trust: Trust): Promise<number> {
  const { creds } = await mint({
    trust,
    names,
    profile: 'operator',
    args: {},
    lifetimeMs: LIFETIME_MS,
  });
  const credentials = () => Buffer.from(creds);
  const link = await openLink({ name: 'cotal operator', servers, transport, credentials });
  try {
    const askedAtMs = Date.now();
    const info = await new JetStreamApi(link).streamInfo(names.streams.chat);
    return info.kind === 'done' ? clockAheadMs(info.value, askedAtMs) : 0;
  } finally {
    await link.close();
  }
}

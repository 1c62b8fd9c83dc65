import type { FanOutEvent } from '@plane3/fan-out';
import type { Logger } from './log.ts';

/** Writes what fan-out tells: each trouble once until it runs again. `recoveries` counts the tries. */
export function fanOutLog(log: Logger): (e: FanOutEvent) => void {
  const told = new Set<string | undefined>();
  return (e) => {
    const part = { event: `fan-out.${e.kind}`, component: 'fan-out' };
    if (e.kind !== 'phase') return log.warn({ ...part, ...e }, e.kind);
    const { phase, reason } = e;
    if (phase === 'running' || phase === 'stopped') told.clear();
    else if (told.has(reason?.trouble)) return;
    else told.add(reason?.trouble);
    log.info({ ...part, phase, reason }, phase);
  };
}

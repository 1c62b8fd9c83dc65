import { setTimeout as sleep } from 'node:timers/promises';
import type { HandlerContext, HandlerResult } from '@plane3/endpoint';
import { type Allowance, lifecycleKey } from '@plane3/protocol';
import { no } from './handler-results.ts';

/**
 * For a small request that makes much work (ADR 70): waits until its caller has something left of
 * `allowance`, and takes `amount`. Not `undefined`: the request has ended meanwhile.
 */
export async function whenAllowed(
  allowance: Allowance,
  c: HandlerContext,
  amount: number,
): Promise<HandlerResult<never> | undefined> {
  const caller = lifecycleKey(c.caller);
  for (let nowMs = performance.now(); !allowance.take(caller, amount, nowMs);) {
    await c.stepAside(sleep(allowance.renewedInMs(nowMs), undefined, { ref: false }));
    if (c.signal.aborted) return no('resource-exhausted', 'too much was asked in these seconds');
    nowMs = performance.now();
  }
  return undefined;
}

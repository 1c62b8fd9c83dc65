import type { Socket } from 'node:net';
import { done, type Outcome } from '@plane3/protocol';
import { Agents, wasClosedUnflushed } from '@plane3/space/nats';
import { expect, onTestFinished, test } from 'vitest';
import { SpaceBroker } from './support/broker.ts';

/** Their answers are more than the kernel keeps for a socket. */
const PINGS = 'PING\r\n'.repeat(3_000_000);

function value<T>(o: Outcome<T>): T {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
}

test('a revoked connection that has stopped reading is told from one that reads (ADR 131)', async () => {
  const broker = await SpaceBroker.provisioned();
  onTestFinished(() => broker.stop());
  const agents = new Agents(broker.links);
  const wasUnflushed = async (actor: string, reads: boolean) => {
    const who = value(await agents.add({ owner: 'local', actor, read: ['a'], write: [] }));
    const { nc } = await broker.connect(who.minted);
    const { socket } = Reflect.get(nc, 'protocol').transport as { socket: Socket };
    if (!reads) await new Promise((ok) => socket.pause().write(PINGS, ok));
    value(await agents.revoke(who.lifecycle));
    const told = await wasClosedUnflushed(broker.links, who.minted.userKey);
    socket.destroy();
    return told;
  };
  expect(await wasUnflushed('mallory', false)).toEqual(done(true));
  expect(await wasUnflushed('ann', true)).toEqual(done(false));
});

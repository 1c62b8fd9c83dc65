import type { Link } from '@plane3/link';
import { done, spaceNames } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { AckSeen } from '../src/confirmation.ts';
import { NatsAttachments } from '../src/nats/attachments.ts';
import { NatsHandAcks } from '../src/nats/direct-hand-over.ts';

const names = spaceNames('main');
const [BOB, EVE] = [`local.bob.${'b'.repeat(26)}`, `local.eve.${'e'.repeat(26)}`];

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

/** A link with one subscription, whose messages have no headers. */
function oneEar(): {
  readonly link: Link;
  say(subject: string, body: unknown, reply?: string): void;
} {
  let hear = (_: unknown): void => undefined;
  const subscribe = (_: string, callback: typeof hear) => {
    hear = callback;
    return Promise.resolve(done({ unsubscribe: () => undefined }));
  };
  return {
    link: { subscribe } as unknown as Link,
    say: (subject, body, reply) =>
      hear({ subject, reply, data: Buffer.from(JSON.stringify(body)), _msg: { hdr: -1 } }),
  };
}

test('of one member so many confirmations are read in a second, whatever others send', async () => {
  const { link, say } = oneEar();
  const heard: AckSeen[] = [];
  await new NatsHandAcks({ link, names }).open((ack) => heard.push(ack));
  const confirmed = (member: string, body: unknown, times = 1, reply?: string): number => {
    for (let n = 0; n < times; n++) say(`${names.prefix}.hand-ack.${member}`, body, reply);
    return heard.splice(0).filter((ack) => ack.payload === 'ack').length;
  };
  const tokens = Array.from({ length: 1_000 }, () => `123.${'g'.repeat(22)}`);
  expect(confirmed(EVE, tokens, 200)).toBe(145_000);
  // As the broker answers where Eve has asked it to.
  expect(confirmed(BOB, { type: 'io.nats.x', tokens }, 200)).toBe(0);
  // As a route of a cluster brings what Eve has sent on her own subject.
  expect(confirmed(BOB, tokens, 200, '$JS.ACK.a.b.1.1.1.1.1')).toBe(0);
  expect(confirmed(BOB, tokens)).toBe(1_000);
  vi.advanceTimersByTime(1_000);
  expect(confirmed(EVE, tokens)).toBe(1_000);
});

test('a pull with every field is read, one that is blown up counts as a poll', async () => {
  const { link, say } = oneEar();
  const forMs: unknown[] = [];
  await new NatsAttachments({ link, names }).open((n) => forMs.push('forMs' in n && n.forMs));
  const subject = `$JS.API.CONSUMER.MSG.NEXT.${names.streams.dlv}.dlv_${BOB.replaceAll('.', '-')}`;
  const most = Number.MAX_SAFE_INTEGER;
  const pull = {
    ...{ batch: most, max_bytes: most, expires: 30e9, idle_heartbeat: 15e9, no_wait: false },
    ...{ group: 'g'.repeat(16), id: 'i'.repeat(22), min_pending: most, min_ack_pending: most },
  };
  say(subject, pull);
  say(subject, { ...pull, more: 'x'.repeat(512) });
  expect(forMs).toEqual([30_000, 5_000]);
});

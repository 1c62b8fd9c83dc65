import type { StreamInfo } from '@plane3/link';
import { expect, test } from 'vitest';
import { silentReplicas } from '../src/nats/stranded.ts';

const [heard, silent, never] = [{ active: 1e9 }, { active: 6e9 }, { active: 0 }];
const down = { ...silent, offline: true };

test.each([
  ['all are heard', [heard, heard], 60, []],
  ['one is silent', [heard, silent], 60, ['n1']],
  ['two of five are', [silent, silent, heard, heard], 60, ['n0', 'n1']],
  ['one is down', [heard, down], 60, []],
  ['the leader hears no majority', [silent, down], 60, []],
  ['a new leader has not heard one yet', [heard, never], 1, []],
  ['an older one never has', [heard, never], 60, ['n1']],
])('replicas that are to lead no durable where %s', (_, followers, ledS, expected) => {
  const replicas = followers.map((f, i) => ({ name: `n${i}`, ...f }));
  const cluster = { leader_since: new Date(0).toISOString(), replicas };
  const info = { ts: new Date(ledS * 1_000).toISOString(), cluster } as StreamInfo;
  expect(silentReplicas(info)).toEqual(expected);
});

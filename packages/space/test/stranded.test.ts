import type { StreamInfo } from '@plane3/link';
import { expect, test } from 'vitest';
import { silentReplicas, stuckAmong } from '../src/nats/stranded.ts';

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

test.each([
  ['follows another', 'n2', heard, true],
  ['leads another', 'n0', undefined, true],
  ['is silent in all', 'n2', silent, false],
  ['was not heard by the new leader of another', 'n2', never, false],
])('a broker that is silent in one stream and %s', (_, leader, there, isStuck) => {
  const ts = new Date(0).toISOString();
  const stream = (name: string, leader: string, n0: object | undefined) => {
    const replicas = [
      { name: 'n1', ...heard },
      n0 ? { name: 'n0', ...n0 } : { name: 'n2', ...heard },
    ];
    return { config: { name }, ts, cluster: { leader, leader_since: ts, replicas } } as StreamInfo;
  };
  expect(stuckAmong([stream('A', leader, there), stream('B', 'n2', silent)])).toEqual(
    isStuck ? { broker: 'n0', stream: 'B' } : undefined,
  );
});

import { ERRORS } from '@plane3/protocol';
import type { MeshRecord } from '@plane3/space';
import { expect, test } from 'vitest';
import { requireAsRead } from '../src/broker-step.ts';
import { lacksReplicas, unrecordedReplicas } from '../src/external-broker.ts';

test('replicas are awaited where a single stream was scaled down', () => {
  expect(lacksReplicas([{ replicas: 3 }, { replicas: 1 }], 3)).toBe(true);
});

test('not for a stream that is missing', () => {
  expect(lacksReplicas([{ replicas: 3 }, {}], 3)).toBe(false);
});

test('a raise that was cut off is told, but no single stream with more, and no first start', () => {
  expect(unrecordedReplicas([{ replicas: 3 }, {}], 1)).toContain('cotal up --replicas 3');
  expect(unrecordedReplicas([{ replicas: 5 }, { replicas: 3 }], 3)).toBeUndefined();
  expect(unrecordedReplicas([{}], 1)).toBeUndefined();
});

test.each(['daemon', 'manager'] as const)(
  'none are added beside a %s, which would go by the old number',
  (program) => {
    const before = { replicas: 1, ports: {} } as MeshRecord;
    expect(() => requireAsRead(program, before, { ...before, replicas: 3 })).toThrow(
      `the ${program} runs with --replicas 1`,
    );
  },
);

test('the repair of a lone replica first stops the manager that the refused start has left', () => {
  expect(ERRORS['lone-replica'].help).toContain('cotal down, then cotal up --replicas 3');
});

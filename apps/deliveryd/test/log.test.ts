import { pino } from 'pino';
import { expect, it, vi } from 'vitest';
import { fanOutLog } from '../src/fan-out-log.ts';
import { createLogger } from '../src/log.ts';

it('writes JSON lines with event and space, and no secret', () => {
  const lines: string[] = [];
  const log = createLogger({
    space: 'main',
    level: 'info',
    destination: { write: (line: string) => void lines.push(line) },
  });
  log.info({ event: 'x.y', component: 'test', creds: 'SECRET', inner: { seed: 'SECRET' } }, 'said');
  log.debug({ event: 'quiet' }, 'not shown');
  expect(lines).toHaveLength(1);
  expect(JSON.parse(lines[0] as string)).toMatchObject({
    event: 'x.y',
    component: 'test',
    space: 'main',
    msg: 'said',
  });
  expect(lines[0]).not.toContain('SECRET');
});

it('counts what repeats instead of repeating it, and writes every act of an operator', () => {
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };
  const log = createLogger({ space: 'main', level: 'info', destination });
  for (let i = 0; i < 10_000; i++) log.warn({ event: 'timers.refused', component: 'x' }, 'again');
  expect(lines.length).toBeLessThan(20);
  for (let i = 0; i < 50; i++) log.info({ event: 'entry.released', by: 'local.operator' }, 'asked');
  expect(lines.length).toBeGreaterThanOrEqual(60);
});

function written() {
  const lines: { msg: string }[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line)) };
  return { lines, log: createLogger({ space: 'main', level: 'info', destination }) };
}

it('does not take the loss of one link for a repetition of that of another', () => {
  const { lines, log } = written();
  for (let outage = 0; outage < 3; outage++)
    for (const name of 'abcdefg')
      log.warn({ event: 'link.lost', component: `link.${name}` }, 'lost');
  expect(lines).toHaveLength(21);
});

it('tells each trouble of fan-out once until it runs again, however often it tries', () => {
  const { lines, log } = written();
  const write = fanOutLog(log);
  for (let outage = 0; outage < 2; outage++) {
    for (const trouble of ['source-broken', 'unreachable', 'unreachable', 'unreachable'] as const)
      for (const phase of ['backing-off', 'recovering'] as const)
        write({ kind: 'phase', phase, reason: { trouble, detail: '' } });
    write({ kind: 'phase', phase: 'running', reason: undefined });
    expect(lines.splice(0).map((l) => l.msg)).toEqual(['backing-off', 'backing-off', 'running']);
  }
});

it('goes on where standard error takes nothing, and does not wait for it with its last words', () => {
  const write = vi.fn(() => {
    throw new Error('ENOSPC');
  });
  const flushSync = vi.fn();
  vi.spyOn(pino, 'destination').mockReturnValueOnce({ write, flushSync } as never);
  const log = createLogger({ space: 'main', level: 'info' });
  log.info('one');
  log.child({ shard: 1 }).fatal('last');
  expect(write).toHaveBeenCalledTimes(2);
  expect(flushSync).not.toHaveBeenCalled();
});

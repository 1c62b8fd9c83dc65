import { expect, test } from 'vitest';
import { Turns } from '../src/turns.ts';

function line(turns: Turns, subject: string, log: string[], ...names: string[]): void {
  for (const name of names)
    turns.take(subject, {
      send: () => log.push(`sent ${name}`),
      isWanted: () => !name.startsWith('unwanted'),
      giveUp: () => log.push(`gave up ${name}`),
    });
}

test('what expects something of one subject goes one at a time, in order; another subject does not wait', () => {
  const turns = new Turns();
  const log: string[] = [];
  line(turns, 'fence', log, 'a', 'b', 'c');
  line(turns, 'other', log, 'x');
  expect(log).toEqual(['sent a', 'sent x']);
  turns.end('fence', true);
  turns.end('fence', true);
  turns.end('fence', true);
  line(turns, 'fence', log, 'd');
  expect(log).toEqual(['sent a', 'sent x', 'sent b', 'sent c', 'sent d']);
});

test('behind one that nobody answered nobody waits, and the next one is sent at once', () => {
  const turns = new Turns();
  const log: string[] = [];
  line(turns, 'fence', log, 'a', 'b', 'c');
  turns.end('fence', false);
  line(turns, 'fence', log, 'd');
  expect(log).toEqual(['sent a', 'gave up b', 'gave up c', 'sent d']);
});

test('what is not wanted any more when its turn comes gives it to the next, or to nobody', () => {
  const turns = new Turns();
  const log: string[] = [];
  line(turns, 'fence', log, 'a', 'unwanted b', 'c', 'unwanted d');
  turns.end('fence', true);
  turns.end('fence', true);
  line(turns, 'fence', log, 'e');
  expect(log).toEqual(['sent a', 'gave up unwanted b', 'sent c', 'gave up unwanted d', 'sent e']);
});

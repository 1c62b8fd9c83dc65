import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FrameReader } from '../src/frame-reader.ts';

const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

function read(stream: string, cuts: readonly number[] = []): unknown[] {
  const seen: unknown[] = [];
  const reader = new FrameReader({
    message: ({ subject, sid, reply, hdr }, data) =>
      seen.push({ subject: text(subject), sid, reply: text(reply), hdr, data: text(data) }),
    other: (line) => seen.push(text(line)),
  });
  let rest = Buffer.from(stream);
  for (const cut of [...cuts, rest.length]) {
    reader.read(rest.subarray(0, cut));
    rest = rest.subarray(cut);
  }
  return seen;
}

const madeOf = (...parts: string[]) => fc.string({ unit: fc.constantFrom(...parts), maxLength: 6 });
const message = fc.record({
  subject: madeOf('a', '7', ' ', '\t', '\r', '\n', '\nMSG b 1 0\n').filter(
    (s) => s !== '' && !s.includes('\r\n'),
  ),
  sid: fc.nat(999),
  reply: madeOf('a', '7', '\r'),
  hdr: fc.constantFrom(-1, 0),
  data: madeOf('a', '\r\n', 'MSG b 1 0\r\n\r\n'),
});

test('however the bytes are cut and whatever a subject holds, a message comes to its own subscription or to none', async () => {
  const frames = fc.array(fc.oneof(message, fc.constantFrom('PING\r\n', "-ERR 'a b'\r\n")));
  const cuts = fc.array(fc.integer({ min: 1, max: 30 }), { maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(frames, cuts, (all, at) => {
      const written = all.map((f) => {
        if (typeof f === 'string') return f;
        const [verb, hdr] = f.hdr < 0 ? ['MSG', ''] : ['HMSG', `${f.hdr} `];
        return `${verb} ${f.subject} ${f.sid} ${f.reply && `${f.reply} `}${hdr}${f.data.length}\r\n${f.data}\r\n`;
      });
      const expected = all.flatMap((f): unknown[] => {
        if (typeof f === 'string') return [f];
        const hasTwoNumbers = f.reply === '' ? / \d+$/.test(f.subject) : /^\d+$/.test(f.reply);
        const [subject, reply] = [f.subject, f.reply].map((s) => s.replace(/\s/g, '?'));
        return hasTwoNumbers ? [] : [{ ...f, subject, reply }];
      });
      expect(read(written.join(''), at)).toEqual(expected);
    }),
    { numRuns: 2_000 },
  );
});

test('the blank of an empty reply is no reply', () => {
  expect(read('MSG a 1  0\r\n\r\n')).toEqual([
    { subject: 'a', sid: 1, reply: '', hdr: -1, data: '' },
  ]);
});

test.each(['MSG a 1 x', 'MSG a 1 99999999999', 'HMSG a 1 5 4', 'M'])(
  'no broker sends %s',
  (line) => {
    expect(() => read(`${line}\r\n`)).toThrow(RangeError);
  },
);

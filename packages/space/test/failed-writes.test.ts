import { expect, test } from 'vitest';
import { failedWritesIn } from '../src/nats/failed-writes.ts';

const judged = (...errors: object[]) =>
  failedWritesIn(JSON.stringify({ server: { name: 'n' }, data: { errors } }), ['A']);
const ofStream = (what: string, account = 'A') => ({
  type: 'STREAM',
  account,
  stream: 'CHAT',
  error: `JetStream stream '${account} > CHAT' ${what}`,
});

test.each([
  ['write /store/1.blk', 'no space left on device'],
  ['sync /store/1.blk', 'input/output error'],
  ['Error creating msg block file: open /store/2.blk', 'too many open files'],
])('%s, refused with “%s”, is a failed write', (call, cause) => {
  expect(judged(ofStream(`write error: ${call}: ${cause}`))).toEqual([{ stream: 'CHAT', cause }]);
});

test('so is a file of messages that could not be made, whose cause the broker forgets', () => {
  expect(judged(ofStream('write error: lmb missing'))).toMatchObject([{ stream: 'CHAT' }]);
});

test('a broker that has turned JetStream off has given up all streams', () => {
  expect(judged({ type: 'JETSTREAM' })).toMatchObject([{ stream: undefined }]);
});

test.each([
  ['a damaged message', ofStream('write error: malformed or corrupt message')],
  ['a stream that was not loaded', ofStream('could not be recovered')],
  ['a stream of another space', ofStream('write error: write /x: input/output error', 'B')],
])('%s gets no broker started again', (_, fault) => {
  expect(judged(fault)).toEqual([]);
});

test('an error in place of the health is not taken for health', () => {
  expect(failedWritesIn('{"error":{"code":500}}', ['A'])).toBeUndefined();
});

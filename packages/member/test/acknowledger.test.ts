import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Acknowledger } from '../src/acknowledger.ts';

const SUBJECT = '$JS.ACK.DM.alice.1.7.7.1700000000000000000.0';
const NOTED = '-NAK {"delay":1000000000}';

// On a cluster the noted word had the pull behind a peek get direct messages out of order (ADR 90).
test.each([
  { how: 'putBack', isClustered: false, words: [NOTED, '-NAK'] },
  { how: 'putBack', isClustered: true, words: ['-NAK'] },
  { how: 'giveBack', isClustered: false, words: [NOTED, '-NAK'] },
  { how: 'giveBack', isClustered: true, words: [NOTED, '-NAK'] },
] as const)(
  '$how of a direct message says $words; on a cluster: $isClustered',
  async ({ how, isClustered, words }) => {
    const said: string[][] = [];
    const say = async (subject: string, word: Uint8Array) =>
      done(said.push([subject, new TextDecoder().decode(word)]));
    const link = { isClustered, brokerRun: 'run', publish: say };
    const acks = new Acknowledger({ link, inbox: { ask: say } } as never);
    await acks[how]([acks.directToken(SUBJECT)]);
    expect(said).toEqual(words.map((word) => [SUBJECT, word]));
  },
);

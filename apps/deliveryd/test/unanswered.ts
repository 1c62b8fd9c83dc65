import { unknown } from '@plane3/protocol';
import { NatsHandOver } from '@plane3/reader/nats';
import { onTestFinished, vi } from 'vitest';

type Publish = Parameters<NatsHandOver['publish']>;
type Answer = Parameters<Publish[1]>[0];

/**
 * An outage of the hand-over stream for the daemons of this process, which ends when a copy is tried
 * that is not allowed any more. The first try is `lost` on its way, or `stored` and its answer lost.
 */
export function unansweredWhileAllowed(first: 'lost' | 'stored') {
  const { publish } = NatsHandOver.prototype;
  const outage = {
    /** Set once the first try is through: lets it arrive now. */
    arrive: undefined as (() => Promise<Answer>) | undefined,
  };
  const spy = vi.spyOn(NatsHandOver.prototype, 'publish');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: NatsHandOver, copy, onAnswer) {
    if (!copy.isAllowed(copy.entry)) {
      spy.mockRestore();
      return publish.call(this, copy, onAnswer);
    }
    const arrive = (): Promise<Answer> =>
      new Promise((ok) => publish.call(this, { ...copy, isAllowed: () => true }, ok));
    const tried = first === 'stored' && outage.arrive === undefined ? arrive() : Promise.resolve();
    void tried.then(() => {
      outage.arrive ??= arrive;
      onAnswer(unknown('no answer'));
    });
  });
  return outage;
}

import { NO_STREAM, type NotStored, Publisher } from '@plane3/link';
import { onTestFinished, vi } from 'vitest';

/** Nobody takes those writes, as while their stream elects its leader: until it is restored, or the test ends. */
export function untakenWrites(
  isUntaken: (subject: string) => boolean,
  answer: NotStored = NO_STREAM,
) {
  const { publishWith } = Publisher.prototype;
  const writes = vi.spyOn(Publisher.prototype, 'publishWith');
  onTestFinished(() => writes.mockRestore());
  return writes.mockImplementation(function (this: Publisher, subject, body, headers, onAnswer) {
    if (!isUntaken(subject)) return publishWith.call(this, subject, body, headers, onAnswer);
    queueMicrotask(() => onAnswer(answer));
  });
}

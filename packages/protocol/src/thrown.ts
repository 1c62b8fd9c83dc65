import { isPlane3Error } from './errors.ts';

/** What was thrown, for people. It never throws itself: a host's callback can throw anything, and `String` fails at some of that. */
export function thrownText(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? thrown.message : thrown);
  } catch {
    return 'something was thrown that has no text';
  }
}

/** The same, behind its code where it is an error of ours. */
export const codedText = (thrown: unknown): string =>
  isPlane3Error(thrown) ? `${thrown.code}: ${thrown.message}` : thrownText(thrown);

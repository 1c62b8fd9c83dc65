/** What was thrown, for people. It never throws itself: a host's callback can throw anything, and `String` fails at some of that. */
export function thrownText(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? thrown.message : thrown);
  } catch {
    return 'something was thrown that has no text';
  }
}

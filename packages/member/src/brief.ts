const REMEMBERED_CHARS_MAX = 1_000;

/** Of a text that a sender may have written, to be remembered. A copy: a slice would keep the whole. */
export const brief = (text: string): string =>
  text.length <= REMEMBERED_CHARS_MAX
    ? text
    : Buffer.from(text.slice(0, REMEMBERED_CHARS_MAX)).toString();

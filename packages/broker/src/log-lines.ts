/**
 * The broker quotes an agent's JSON with its line breaks, but no line of JSON begins with such a date.
 * The first line of a tail may begin inside of any quote, so only those behind a line break count.
 */
const LINE = /\n\[(\d+)\] \d+\/\d+\/\d+ \S+ (.*)/g;

/** What a broker has said itself in a part of its log; `text` begins with the level, as `[WRN]`. */
export const logLinesOf = (log: string): { readonly pid: number; readonly text: string }[] =>
  [...log.matchAll(LINE)].map(([, pid, text = '']) => ({ pid: Number(pid), text }));

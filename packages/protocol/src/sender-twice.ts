/** Each way to write these keys in JSON. */
const FROM = /"(?:f|\\u0066)(?:r|\\u0072)(?:o|\\u006[fF])(?:m|\\u006[dD])"/y;
const ID = /"(?:i|\\u0069)(?:d|\\u0064)"/y;

/**
 * Whether the text of a well-formed message has `from`, or `id` within it, more than once. We check the last and
 * hand the text over as it is; a receiver whose parser takes the first would read any sender (ADR 117).
 */
export function namesSenderTwice(text: string): boolean {
  let keys = 0;
  let depth = 0;
  let isInFrom = false;
  /** Of the last one: before a colon it is a key. */
  let stringAt = 0;
  for (let i = 0; i < text.length; i++) {
    const c = text[i];
    if (c === '"') {
      stringAt = i;
      i = closingQuote(text, i);
    } else if (c === '{') depth++;
    else if (c === '}') depth--;
    else if (c === ':' && depth === 1) {
      isInFrom = standsAt(text, stringAt, FROM);
      keys += Number(isInFrom);
    } else if (c === ':' && depth === 2 && isInFrom) keys += Number(standsAt(text, stringAt, ID));
  }
  return keys > 2; // one of each is there
}

function closingQuote(text: string, openedAt: number): number {
  for (let at = text.indexOf('"', openedAt + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - 1 - backslashes] === '\\') backslashes++;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

function standsAt(text: string, at: number, key: RegExp): boolean {
  key.lastIndex = at;
  return key.test(text);
}

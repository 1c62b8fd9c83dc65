import Table from 'cli-table3';
import { widthOf } from './output.ts';

const PADDING = 2;
const BETWEEN = 2;
/** The time that cli-table3 takes grows with the square of the rows. */
const ROWS_PER_PART = 50;

type Cells = readonly (readonly string[])[];

/** The longest of each column, by `length`. */
const longest = (cells: Cells, length: (cell: string) => number): number[] =>
  (cells[0] ?? []).map((_, i) => cells.reduce((n, row) => Math.max(n, length(row[i] ?? '')), 0));

const together = (widths: readonly number[]): number =>
  widths.reduce((sum, w) => sum + w + BETWEEN, -BETWEEN);

const wordLength = (text: string): number =>
  text.split(/\s+/).reduce((n, word) => Math.max(n, word.length), 0);

/**
 * Widths of columns that together fit into `columns` and break no word: the widest gives way.
 * `undefined`: there are none.
 */
function fitted(cells: Cells, columns: number): number[] | undefined {
  const widths = longest(cells, (c) => c.length);
  const least = longest(cells, wordLength);
  const spare = (i: number): boolean => (widths[i] ?? 0) > (least[i] ?? 0);
  for (let over = together(widths) - columns; over > 0; over--) {
    const widest = Math.max(...widths.filter((_, i) => spare(i)));
    const at = widths.findIndex((w, i) => w === widest && spare(i));
    if (at < 0) return undefined;
    widths[at] = widest - 1;
  }
  return widths;
}

/** Lines of whole words; one that is longer than a line has its own. */
function wrapped(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const paragraph of text.split('\n')) {
    let line = '';
    for (const word of paragraph.split(' ')) {
      const longer = line === '' ? word : `${line} ${word}`;
      if (longer.length <= width || line === '') line = longer;
      else {
        lines.push(line);
        line = word;
      }
    }
    lines.push(line);
  }
  return lines;
}

/**
 * Column heads and rows. At a terminal that is too narrow for them a cell takes several lines, and
 * where even the words do not fit beside each other each row becomes a list: an id that is cut in two
 * cannot be copied.
 */
export function table(
  head: readonly string[],
  rows: readonly (readonly (string | number)[])[],
  columns = widthOf(process.stdout) ?? Number.POSITIVE_INFINITY,
): string {
  const cells = [head, ...rows].map((row) => row.map(String));
  if (together(longest(cells, (c) => c.length + PADDING)) <= columns)
    return drawn(cells, PADDING / 2);
  const widths = fitted(cells, columns);
  if (widths === undefined) return listed(cells, columns);
  const narrow = cells.map((row) => row.map((c, i) => wrapped(c, widths[i] ?? 0).join('\n')));
  return drawn(narrow, 0);
}

/** Each part twice: only by drawing does the library tell how wide its cells are at a terminal. */
function drawn(cells: Cells, padding: number): string {
  const parts: Cells[] = [];
  for (let i = 0; i < cells.length; i += ROWS_PER_PART)
    parts.push(cells.slice(i, i + ROWS_PER_PART));
  let widths: number[] = [];
  for (const part of parts)
    widths = drawnPart(part, padding, []).widths.map((w, i) => Math.max(w ?? 0, widths[i] ?? 0));
  return parts.map((part) => drawnPart(part, padding, widths).text).join('\n');
}

function drawnPart(rows: Cells, padding: number, widths: readonly number[]) {
  const t = new Table({
    colWidths: [...widths],
    style: {
      head: [],
      border: [],
      compact: true,
      'padding-left': padding,
      'padding-right': padding,
    },
    chars: {
      top: '',
      'top-mid': '',
      'top-left': '',
      'top-right': '',
      bottom: '',
      'bottom-mid': '',
      'bottom-left': '',
      'bottom-right': '',
      left: '',
      'left-mid': '',
      mid: '',
      'mid-mid': '',
      right: '',
      'right-mid': '',
      middle: ' '.repeat(BETWEEN),
    },
  });
  for (const r of rows) t.push([...r]);
  return { text: t.toString(), widths: t.options.colWidths };
}

/** A line or more for each cell, with its head before it. */
function listed([head = [], ...rows]: Cells, columns: number): string {
  const labels = head.reduce((n, h) => Math.max(n, h.length), 0) + BETWEEN;
  const linesOf = (cell: string, i: number): string[] =>
    wrapped(cell, columns - labels).map((line, n) =>
      `${(n === 0 ? (head[i] ?? '') : '').padEnd(labels)}${line}`.trimEnd(),
    );
  if (rows.length === 0) return wrapped(head.join(' '), columns).join('\n');
  return rows.map((row) => row.flatMap(linesOf).join('\n')).join('\n\n');
}

/** Of an even number the upper of the two in the middle. */
export const median = (xs) => [...xs].sort((a, b) => a - b)[Math.floor(xs.length / 2)];

/** Of each of those columns. */
export const mediansOf = (runs, columns) =>
  Object.fromEntries(columns.map((c) => [c, median(runs.map((r) => r[c]))]));

/** A host may work its numbers out, and the broker refuses a fraction. */
export const wholeWithin = (
  n: number | undefined,
  usual: number,
  min: number,
  max: number,
): number =>
  n === undefined || Number.isNaN(n) ? usual : Math.min(Math.max(min, Math.floor(n)), max);

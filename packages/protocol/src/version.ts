const numbersOf = (version: string): readonly number[] | undefined =>
  /(\d+)\.(\d+)\.(\d+)/.exec(version)?.slice(1).map(Number);

/** Compares the three numbers of a broker's version. A pre-release counts as its release; what has none is too old. */
export function atLeast(version: string, min: string): boolean {
  const [have, want] = [numbersOf(version), numbersOf(min)];
  if (have === undefined || want === undefined) return false;
  const first = have.map((n, i) => n - (want[i] ?? 0)).find((difference) => difference !== 0);
  return first === undefined || first > 0;
}

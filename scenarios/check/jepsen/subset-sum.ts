/*
 * Decides whether some of a list of amounts have a given sum. The problem is NP-complete, but the sums of small amounts
 * merge into a few ranges.
 */

type Range = [least: bigint, most: bigint];

/** The ranges that one decision may look at. */
const workMax = 1_000_000;

const gcdOf = (a: bigint, b: bigint): bigint => (b === 0n ? a : gcdOf(b, a % b));

/** Each amount counts once or not at all. Returns undefined if the amounts have too many different sums. */
export function isSubsetSum(sum: bigint, amounts: readonly bigint[]): boolean | undefined {
  // Count from the least sum. To leave out a negative amount then adds its size.
  const distance = amounts.reduce((rest, amount) => (amount < 0n ? rest - amount : rest), sum);
  const sizes = amounts.map((amount) => (amount < 0n ? -amount : amount)).sort((a, b) => Number(a - b));
  const unit = sizes.reduce(gcdOf, 0n);
  if (sum === 0n || unit === 0n) return sum === 0n;
  if (distance % unit !== 0n) return false;
  const target = distance / unit;
  let left = sizes.reduce((a, b) => a + b) / unit;
  let ranges: Range[] = [[0n, 0n]];
  let work = 0;
  for (const size of sizes.map((it) => it / unit)) {
    left -= size;
    const shifted = ranges.map(([least, most]): Range => [least + size, most + size]);
    ranges = merged([...ranges, ...shifted].filter(([least, most]) => least <= target && target <= most + left));
    work += ranges.length;
    if (work > workMax) return undefined;
  }
  return ranges.length > 0;
}

function merged(ranges: readonly Range[]): Range[] {
  const result: Range[] = [];
  for (const [least, most] of ranges.toSorted(([a], [b]) => Number(a - b))) {
    const last = result.at(-1);
    if (last === undefined || least > last[1] + 1n) result.push([least, most]);
    else if (most > last[1]) last[1] = most;
  }
  return result;
}

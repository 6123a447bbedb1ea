/*
 * Suggests names for a mistyped one: scenarios, faults, bugs and commands.
 */

/** Returns at most three known names that are similar to the given one, most similar first. */
export function similarNames(name: string, known: readonly string[]): readonly string[] {
  return known
    .map((candidate) => ({ candidate, distance: editDistance(name, candidate) }))
    .filter(({ candidate, distance }) => distance <= editsMax(name, candidate) || candidate.includes(name))
    .sort((a, b) => a.distance - b.distance || (a.candidate < b.candidate ? -1 : 1))
    .slice(0, 3)
    .map(({ candidate }) => candidate);
}

/** Returns "did you mean …?", or `otherwise` if no known name is similar. */
export function didYouMean(name: string, known: readonly string[], otherwise: string): string {
  const similar = similarNames(name, known);
  return similar.length === 0 ? otherwise : `did you mean ${similar.join(" or ")}?`;
}

/** A word of three letters gets no edit, and one of four gets one. More would suggest `put` for `get`. */
const editsMax = (name: string, candidate: string): number =>
  Math.min(Math.max(2, candidate.length >> 2), Math.min(name.length, candidate.length) - 3);

/** The number of letters to insert, remove or replace (Levenshtein distance). */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_none, position) => position);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const change = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(change, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}

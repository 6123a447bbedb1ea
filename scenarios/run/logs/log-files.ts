/*
 * The files that belong to the log of a node: those that its store file names in `logs`, and the reports of sanitizers.
 */

/** Matches whole paths. In the pattern, `*` stands for any characters except a slash. */
export function matcherOf(pattern: string): RegExp {
  const literals = pattern.split("*").map(RegExp.escape);
  return new RegExp(`^${literals.join("[^/]*")}$`);
}

/**
 * Returns the values of the option `log_path` of sanitizers. A sanitizer adds a dot and the id of its process.
 *
 * @param texts variables as `NAME=value`, or the words of a command that sets some
 */
export const sanitizerPathsIn = (texts: readonly string[]): string[] =>
  texts
    .filter((text) => text.includes("SAN_OPTIONS="))
    .flatMap((text) => text.match(/(?<=\blog_path=["']?)[^\s:,"']+/g) ?? []);

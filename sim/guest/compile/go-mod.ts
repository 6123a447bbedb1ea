/*
 * Reads go.mod and go.work without Go, so that a cached build needs no compiler.
 * Source: "Go Modules Reference", section "Lexical elements".
 */

/** Returns the words that follow each use of the verb, also for the lines of its blocks. */
export function directivesIn(text: string, verb: string): string[][] {
  const directives: string[][] = [];
  let block: string | undefined;
  for (const line of text.split("\n")) {
    const tokens = line.match(/\/\/.*|"[^"]*"|[()]|[^\s()]+/g) ?? [];
    const words = tokens.filter((token) => !token.startsWith("//")).map((token) => token.replace(/^"(.*)"$/, "$1"));
    if (words.at(-1) === "(") block = words[0];
    else if (words[0] === ")") block = undefined;
    else if (block === verb && words.length > 0) directives.push(words);
    else if (block === undefined && words[0] === verb) directives.push(words.slice(1));
  }
  return directives;
}

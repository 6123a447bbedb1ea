/*
 * Reads go.mod and go.work without Go, so that a cached build needs no compiler.
 * Source: "Go Modules Reference", section "Lexical elements".
 */
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";

/** Empty if the file does not exist. */
export const bytesOf = (file: string): Buffer => (existsSync(file) ? readFileSync(file) : Buffer.alloc(0));

export const textOf = (file: string): string => bytesOf(file).toString();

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

/**
 * Returns each replaced module with an absolute folder, or with `MODULE@VERSION`.
 *
 * @param folder the folder of the file with this text
 */
export const replacedIn = (text: string, folder: string): [string, string][] =>
  directivesIn(text, "replace").map((words) => {
    const arrow = words.indexOf("=>");
    const [old, [path = "", version]] = [words.slice(0, arrow), words.slice(arrow + 1)];
    return [old.join("@"), version === undefined ? resolve(folder, path) : `${path}@${version}`];
  });

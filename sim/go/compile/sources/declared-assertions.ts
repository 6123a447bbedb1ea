/*
 * Finds the assertions that a program must meet in some run, so that a search can list those that it never reached. A
 * running program knows only the ones that it reaches, so they are read from the sources.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Listed } from "../go/listed-packages.ts";
import type { Overlay } from "../overlay.ts";

const assertPackage = "github.com/antithesishq/antithesis-sdk-go/assert";

/**
 * Adds a file to the package `assert` that declares them at the start of the program.
 *
 * @param folders of the packages that the overlay changes
 */
export function declareAssertions(
  overlay: Overlay,
  folders: ReadonlyMap<string, string>,
  packages: readonly Listed[],
): void {
  const folder = folders.get(assertPackage);
  if (folder === undefined) return;
  const files = packages
    .filter(({ Imports = [] }) => Imports.includes(assertPackage))
    .flatMap(({ Dir = "", GoFiles = [] }) => GoFiles.map((name) => join(Dir, name)))
    .filter(existsSync);
  const calls = files
    .flatMap((file) => assertionsIn(readFileSync(file, "utf8")))
    .map(({ kind, literal }) => `var _ = declare("${kind}", ${literal})`);
  const text = ["package assert", ...[...new Set(calls)].sort(), ""].join("\n");
  overlay.set(join(folder, "sim_declared.go"), "assert/sim_declared.go", text);
}

const goToken = /\/\/.*|\/\*[\s\S]*?\*\/|"(?:[^"\\\n]|\\.)*"|`[^`]*`|'(?:[^'\\\n]|\\.)*'|[\w.]+|\S/g;

/** Leaves out an assertion whose message is no literal, and those that a correct program need not reach. */
export function assertionsIn(source: string): { readonly kind: string; readonly literal: string }[] {
  const tokens = (source.match(goToken) ?? []).filter((token) => !/^\/[/*]/.test(token));
  const imported = tokens.indexOf(`"${assertPackage}"`);
  if (imported < 0) return [];
  const before = tokens[imported - 1] ?? "";
  const prefix = before === "." ? "" : /^\w+$/.test(before) && before !== "import" ? `${before}.` : "assert.";
  return tokens.flatMap((token, position) => {
    const name = token.startsWith(prefix) && tokens[position + 1] === "(" ? token.slice(prefix.length) : "";
    const [kind] = /^(?:Always(?!OrUnreachable)|Sometimes|Reachable)/.exec(name) ?? [];
    // Each function ends with the message and the details.
    const [literal = "", ...more] = kind === undefined ? [] : (argumentsAt(tokens, position + 2).at(-2) ?? []);
    return kind !== undefined && /^["`]/.test(literal) && more.length === 0 ? { kind, literal } : [];
  });
}

/** The tokens of each argument of the call whose first one begins at this position. */
function argumentsAt(tokens: readonly string[], start: number): string[][] {
  const all: string[][] = [[]];
  for (let [position, depth] = [start, 0]; position < tokens.length; position++) {
    const token = tokens[position] ?? "";
    depth += "([{".includes(token) ? 1 : ")]}".includes(token) ? -1 : 0;
    if (depth < 0) break;
    if (depth === 0 && token === ",") all.push([]);
    else all.at(-1)?.push(token);
  }
  return all.filter((argument) => argument.length > 0);
}

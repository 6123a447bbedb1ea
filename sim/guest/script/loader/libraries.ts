/*
 * The packages of the loader. Most commands need none of them, so each is loaded at its first use.
 */

import { createRequire } from "node:module";
import type * as Lexer from "es-module-lexer";
import type * as Tsconfigs from "get-tsconfig";
import type * as PackageMaps from "resolve-pkg-maps";

let lexer: typeof Lexer | undefined;

/** Finds the imports and the exports of a text in JavaScript. */
export function parse(code: string): ReturnType<typeof Lexer.parse> {
  const loaded: typeof Lexer = lexer ?? createRequire(import.meta.url)("es-module-lexer");
  if (lexer === undefined) loaded.initSync();
  lexer = loaded;
  return loaded.parse(code);
}

/** Reads a tsconfig.json. */
export const tsconfigs = (): typeof Tsconfigs => createRequire(import.meta.url)("get-tsconfig");

/** Applies the fields `exports` and `imports` of a package.json. */
export const packageMaps = (): typeof PackageMaps => createRequire(import.meta.url)("resolve-pkg-maps");

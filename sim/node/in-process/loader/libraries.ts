/*
 * The packages of the loader. Most commands need none of them, so each is loaded at its first use.
 */

import { createRequire } from "node:module";
import type * as CommonLexer from "cjs-module-lexer";
import type * as Lexer from "es-module-lexer/minimal";
import type * as PackageMaps from "resolve-pkg-maps";

let lexer: typeof Lexer | undefined;

/** Finds the imports and the exports of a text in JavaScript. The lexer's full build takes some of it for TypeScript. */
export function parse(code: string): ReturnType<typeof Lexer.parse> {
  const loaded: typeof Lexer = lexer ?? createRequire(import.meta.url)("es-module-lexer/minimal");
  lexer = loaded;
  return loaded.parse(code);
}

/** Finds the exports of CommonJS with Node's own rules. As there, a text that it cannot read has none. */
export function lexCommonJs(code: string): ReturnType<typeof CommonLexer.parse> {
  const loaded: typeof CommonLexer = createRequire(import.meta.url)("cjs-module-lexer");
  try {
    return loaded.parse(code);
  } catch {
    return { exports: [], reexports: [] };
  }
}

/** Applies the fields `exports` and `imports` of a package.json. */
export const packageMaps = (): typeof PackageMaps => createRequire(import.meta.url)("resolve-pkg-maps");

/*
 * Finds the tsconfig.json with which a project builds a file. The simulator and drills must choose the same one.
 */

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import type * as Library from "get-tsconfig";

/** A tsconfig.json with those that it extends. */
export interface Tsconfig {
  readonly path: string;
  readonly options: Library.TsConfigJson.CompilerOptions;
  /** The places that `paths` and `baseUrl` give to a name. */
  aliasesOf(specifier: string): readonly string[];
}

interface Read extends Tsconfig {
  readonly references: readonly string[];
  includes(file: string): boolean;
}

/** Most commands do not need it. */
const library = (): typeof Library => createRequire(import.meta.url)("get-tsconfig");

/** Reads each file once. */
export class Tsconfigs {
  readonly #read = new Map<string, Read | undefined>();

  /**
   * The nearest one, or the one of its `references` that includes the file, as with Nx. Installed packages have none.
   *
   * @throws an error that names a file which is not valid
   */
  of(file: string): Tsconfig | undefined {
    const nearest = /[\\/]node_modules[\\/]/.test(file) ? undefined : this.#above(dirname(file));
    if (nearest === undefined || nearest.references.length === 0 || nearest.includes(file)) return nearest;
    return nearest.references.map((it) => this.#at(it)).find((it) => it?.includes(file)) ?? nearest;
  }

  #above(folder: string): Read | undefined {
    const found = this.#at(join(folder, "tsconfig.json"));
    return found ?? (dirname(folder) === folder ? undefined : this.#above(dirname(folder)));
  }

  #at(path: string): Read | undefined {
    try {
      if (!this.#read.has(path)) this.#read.set(path, existsSync(path) ? read(path) : undefined);
      return this.#read.get(path);
    } catch (cause) {
      throw new Error(`${path}: ${Object(cause).message}`, { cause });
    }
  }
}

function read(path: string): Read {
  const { parseTsconfig, createPathsMatcher, createFilesMatcher } = library();
  const config = parseTsconfig(path);
  const { compilerOptions: options = {}, references = [] } = config;
  // Before TypeScript 6, the default target is ES5. A field without a value then leaves the object as it is.
  const isOld = options.target === undefined && /^[1-5]\./.test(compilerOf(path)?.version ?? "");
  let matcher: Library.FileMatcher | undefined;
  return {
    path,
    options: isOld ? { useDefineForClassFields: false, ...options } : options,
    aliasesOf: createPathsMatcher({ path, config }) ?? (() => []),
    references: references.map((it) =>
      resolve(dirname(path), it.path, it.path.endsWith(".json") ? "" : "tsconfig.json"),
    ),
    includes(file) {
      matcher ??= createFilesMatcher({ path, config });
      return matcher(file) !== undefined;
    },
  };
}

/** The project's own TypeScript, and the path of its tsc. */
export function compilerOf(tsconfig: string): { readonly version: string; readonly tsc: string } | undefined {
  const folder = createRequire(tsconfig)
    .resolve.paths("typescript")
    ?.map((modules) => join(modules, "typescript"))
    .find((it) => existsSync(join(it, "package.json")));
  if (folder === undefined) return undefined;
  const { version, bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return { version, tsc: join(folder, bin?.tsc ?? "bin/tsc") };
}

/*
 * Loads a fresh instance of a source file and of everything it imports, with a planted bug or without one. Each text is
 * compiled only once. A bundle for each of hundreds of bugs would compile the whole core every time.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import { transformSync } from "esbuild";
import { root } from "../tidy/sources.ts";
import { applyCodeChange } from "./command/code-change.ts";
import type { PlantedBug } from "./command/planted-bugs.ts";

type Compiled = ReturnType<typeof compileFunction>;

const requirePackage = createRequire(import.meta.url);
const read = (path: string): string => readFileSync(join(root, path), "utf8");
const unchanged = new Map<string, Compiled>();

/**
 * @param entry path from the project's root
 * @param packages replace the installed packages of these names
 */
export function loadSources<Module>(
  entry: string,
  bug: PlantedBug | undefined,
  packages: { readonly [name: string]: object },
): Module {
  const changed = bug === undefined ? undefined : applyCodeChange(bug.change, read);
  const modules = new Map<string, { exports: unknown }>();
  function load(path: string): unknown {
    const known = modules.get(path);
    if (known !== undefined) return known.exports;
    const module = { exports: {} };
    modules.set(path, module);
    const text = changed?.get(path);
    const run = text === undefined ? compileOnce(path) : compile(path, text);
    run(module, (name: string) =>
      name.startsWith(".") ? load(join(dirname(path), name)) : (packages[name] ?? requirePackage(name)),
    );
    return module.exports;
  }
  return load(entry) as Module;
}

function compileOnce(path: string): Compiled {
  const compiled = unchanged.get(path) ?? compile(path, read(path));
  unchanged.set(path, compiled);
  return compiled;
}

function compile(path: string, text: string): Compiled {
  const filename = join(root, path);
  const { code } = transformSync(text, {
    sourcefile: filename,
    loader: "ts",
    format: "cjs",
    target: "node26",
    banner: '"use strict";',
    supported: { "dynamic-import": false },
    define: {
      "import.meta.dirname": JSON.stringify(dirname(filename)),
      "import.meta.url": JSON.stringify(pathToFileURL(filename)),
    },
  });
  return compileFunction(code, ["module", "require"], { filename });
}

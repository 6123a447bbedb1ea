/*
 * Compiles a store file of `--target` and its own imports into one ES module. Packages stay outside, because a client
 * may load native code or files of its own. They are searched from the file, and then from the working directory.
 */
import { realpathSync } from "node:fs";
import { isBuiltin } from "node:module";
import { pathToFileURL } from "node:url";
import type { Plugin } from "esbuild";
import { compileUsersFile, placeOf, scriptName } from "./compile.ts";
import { entryName } from "./module-places.ts";

/** The module has no place on the disk, so each package gets its absolute path. */
const installedPackages: Plugin = {
  name: "installed-packages",
  setup(build) {
    build.onResolve({ filter: /^faultline$/ }, ({ path }) => ({ path, namespace: "store-api" }));
    build.onLoad({ filter: /^/, namespace: "store-api" }, () => ({
      contents: "export const { store, setting } = globalThis.faultline;",
    }));
    build.onResolve({ filter: /^[^./]/ }, async ({ path, kind, resolveDir, pluginData }) => {
      if (pluginData === installedPackages || isBuiltin(path)) return undefined;
      for (const from of [resolveDir, process.cwd()]) {
        const found = await build.resolve(path, { kind, resolveDir: from, pluginData: installedPackages });
        if (found.errors.length > 0) continue;
        // An alias of tsconfig.json may name one of the user's own files.
        if (/\.[cm]?ts$/.test(found.path)) return { path: found.path };
        return { path: kind === "require-call" ? found.path : pathToFileURL(found.path).href, external: true };
      }
      const name = /^(?:@[^/]+\/)?[^/]+/.exec(path)?.[0];
      return { errors: [{ text: `the package ${name} is not installed; run: npm install --save-dev ${name}` }] };
    });
  },
};

/** @throws UsageError with file, line and column when the file does not compile */
export async function compileStore(path: string) {
  const file = JSON.stringify(realpathSync(path));
  const compiled = await compileUsersFile(path, {
    format: "esm",
    // Resolve packages as Node does.
    conditions: [],
    mainFields: ["main"],
    banner: {
      js: `const ${entryName} = ${file}, require = process.getBuiltinModule("node:module").createRequire(${entryName});`,
    },
    plugins: [installedPackages],
  });
  return {
    code: `${compiled.code}\n//# sourceURL=${scriptName}\n`,
    placeOf: (stack: string) => placeOf({ ...compiled, path: "" }, stack),
  };
}

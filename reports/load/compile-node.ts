/*
 * Compiles the module that a store file with `inProcess` starts, for a real process. It gets the user's own files as one
 * ES module, because Node only strips types, and reads no tsconfig.json.
 */

import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { basename, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Plugin } from "esbuild";
import { builtFilesRemedy, sourceMapLink } from "../../scenarios/targets/store/node-script.ts";
import { packageNameOf } from "../../scenarios/targets/store/package-names.ts";
import { UsageError } from "../host/exit-code.ts";
import { compileUsersFile } from "./compile.ts";
import { asNodeResolves, findPackage, installedPackages, isSearch } from "./compile-store.ts";
import { entryName, withPlace } from "./module-places.ts";
import { ProjectBuild } from "./project-build.ts";
import { asMain, asProjectBuilds, typeScript } from "./project-files.ts";

/**
 * Returns the text of an ES module for a real process. It works in any folder.
 *
 * @returns undefined if Node can run the file as it is
 * @throws UsageError
 */
export async function compileNode(file: string): Promise<string | undefined> {
  const path = realPathOf(file);
  const require = `process.getBuiltinModule("node:module").createRequire(${entryName})`;
  const build = new ProjectBuild();
  const compile = (keepsModules: boolean) =>
    compileUsersFile(path, {
      ...asNodeResolves,
      format: "esm",
      metafile: true,
      minifyWhitespace: false,
      keepNames: true,
      banner: { js: `const ${entryName} = process.argv[1] = ${JSON.stringify(path)}, require = ${require};` },
      plugins: [
        asProjectBuilds(path, build, keepsModules),
        builtSiblings,
        mainModule(path),
        ownAddons,
        optionalPackages,
        installedPackages,
      ],
    });
  // Files that need each other as ES modules cannot be CommonJS, whatever their tsconfig.json says.
  const asBuilt = await compile(false).catch((thrown) => {
    if (!(thrown instanceof UsageError)) throw thrown;
  });
  const { code, sourceMap, metafile } = asBuilt && !requiresAwaiting(asBuilt.code) ? asBuilt : await compile(true);
  const inputs = Object.keys(metafile?.inputs ?? {});
  if (!inputs.some((input) => typeScript.test(input))) return undefined;
  const map = Buffer.from(withSources(sourceMap)).toString("base64");
  return `${guardOf(inputs)}${namingGlobalsOf(code)}${code}${sourceMapLink(map)}\n`;
}

/** esbuild repairs names with helpers. As globals, they let the text of a function run on its own. */
const namingGlobalsOf = (code: string): string =>
  Array.from(code.matchAll(/^var (__name\d*) =/gm), ([, name]) => `globalThis.${name} = ${naming};`).join("");
const naming = '(target, value) => Object.defineProperty(target, "name", { value, configurable: true })';

/** esbuild lets `require` start a file that awaits at its top level, and then returns its unfinished exports. */
function requiresAwaiting(code: string): boolean {
  const awaiting = code.matchAll(/^var (init_[\w$]+) = __esm\(\{\n +async /gm);
  return Array.from(awaiting).some(([, start]) => code.includes(`(${start}(), __toCommonJS(`));
}

/** If Node itself loaded one of the joined files, the program would have two instances of it. */
function guardOf(inputs: readonly string[]): string {
  const urls = inputs.flatMap((it) => (existsSync(it) && !it.endsWith(".json") ? pathToFileURL(it).href : []));
  const problem = JSON.stringify(
    ` is loaded by a computed name, which would give it a second instance; ${builtFilesRemedy}`,
  );
  return [
    'process.getBuiltinModule("node:module").registerHooks({ resolve(name, context, next) {',
    `const found = next(name, context); if (!${JSON.stringify(urls)}.includes(found.url)) return found;`,
    `const error = new Error("faultline: " + found.url + ${problem}); console.error(error.message); throw error; } });`,
  ].join(" ");
}

/** Node ignores `paths`, so a built file must get the built form of a sibling package, and not its source. */
const builtSiblings: Plugin = {
  name: "built-siblings",
  setup(build) {
    build.onResolve({ filter: /^[^./#]/, namespace: "file" }, async (request) => {
      const { path: name, importer, kind } = request;
      if (isSearch(request) || isBuiltin(name) || typeScript.test(importer)) return undefined;
      const folders = createRequire(importer).resolve.paths(name) ?? [];
      const resolveDir = folders.find((it) => existsSync(join(it, packageNameOf(name))));
      const { path = "" } = (resolveDir && (await findPackage(build, { ...request, resolveDir }))) || {};
      if (path === "" || typeScript.test(path)) return undefined;
      return { path: kind === "require-call" ? path : pathToFileURL(path).href, external: true };
    });
  },
};

/** @param file as `start` names it @throws UsageError */
export function realPathOf(file: string): string {
  if (statSync(file, { throwIfNoEntry: false })?.isFile()) return realpathSync(file);
  const example = `\`\${import.meta.dirname}/${basename(file)}\``;
  throw new UsageError(`start: ${resolve(file)} is no file; give the path of the node's module, such as ${example}`);
}

/** Adds the user's own texts for a debugger. The modules of the plugins get no name. */
function withSources(sourceMap: string): string {
  const map: { readonly sources: readonly string[] } = JSON.parse(sourceMap);
  const paths = map.sources.map((it) => [it, decodeURI(it)].find(existsSync));
  const sources = paths.map((it) => (it === undefined ? "" : resolve(it)));
  const sourcesContent = paths.map((it) =>
    it === undefined || /node_modules/.test(it) ? null : readFileSync(it, "utf8"),
  );
  return JSON.stringify({ ...map, sources, sourcesContent });
}

/** Drops the exports of the module, and lets it see that it is the main one. */
const mainModule = (path: string): Plugin => ({
  name: "main-module",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^/ }, ({ kind, namespace }) => {
      if (kind === "entry-point") return { path: "main", namespace: "start" };
      return namespace === "start" ? { path, sideEffects: true } : undefined;
    });
    onLoad({ filter: /^/, namespace: "start" }, () => ({ contents: 'import "main";' }));
    onLoad({ filter: /^/, namespace: "file" }, (loaded) => {
      const source = loaded.path === path ? readFileSync(path, "utf8") : "";
      const main = asMain(source);
      return main === source ? undefined : { contents: withPlace(main, basename(path)), loader: "default" };
    });
  },
});

/** As under Node, `require` or `import()` of a missing package fails only when it runs. */
const optionalPackages: Plugin = {
  name: "optional-packages",
  setup(build) {
    build.onResolve({ filter: /^[^./#]/ }, async (request) => {
      const { path, kind } = request;
      if (isSearch(request) || kind === "import-statement" || isBuiltin(path)) return undefined;
      return (await findPackage(build, request)) ? undefined : { external: true, path };
    });
  },
};

/** A real process loads an addon or WebAssembly from its place in the project. */
const ownAddons: Plugin = {
  name: "own-addons",
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.(?:node|wasm)$/ }, ({ path, resolveDir }) =>
      existsSync(resolve(resolveDir, path)) ? { path: resolve(resolveDir, path), external: true } : undefined,
    );
  },
};

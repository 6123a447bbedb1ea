/*
 * Compiles the module that a store file with `inProcess` starts. The simulator gets one script with all packages. A real
 * process gets the user's own files as one ES module, because Node 20 cannot run TypeScript.
 */

import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, dirname, join, relative, resolve } from "node:path";
import type { OnResolveResult, Plugin } from "esbuild";
import { importName, type NodeScript, sourceMapLink } from "../../../scenarios/store/node-script.ts";
import { UsageError } from "../../exit-code.ts";
import { isNative, packagesInside, withoutFileNames } from "./bundle-store.ts";
import { compileUsersFile } from "./compile.ts";
import { asNodeResolves, findPackage, installedPackages, isSearch } from "./compile-store.ts";
import { entryName, withoutPlaces, withPlace } from "./module-places.ts";

/** For `require("./calls/" + name)`, the compiler takes all files of that folder, but finds only their whole names. */
const missingInPattern = /throw new Error\("Module not found in bundle: " \+ (\w+)\);/;
const loadingInPattern = "return $$faultlineRequire($1);";
/** Packages hide an import from compilers with `new Function("name", "return import(name)")`, or with `eval`. */
const importInText = /(\b(?:Function|eval\)?)\(\s*(?:["'`][\w$, ]*["'`],\s*)*["'`][^"'`\n]*?)\bimport(?=\()/g;

/** Returns the script for the simulator. @param file as `start` names it @throws UsageError */
export async function bundleNode(file: string): Promise<NodeScript> {
  const path = realPathOf(file);
  // Only this format allows `await` at the top level. Without imports and exports, it is also the body of a function.
  const compiled = await compileUsersFile(path, {
    ...asNodeResolves,
    format: "esm",
    metafile: true,
    minifyWhitespace: false,
    keepNames: true,
    legalComments: "none",
    resolveExtensions: [".tsx", ".ts", ".jsx", ".js", ".json", ".node"],
    supported: { "dynamic-import": false },
    plugins: [mainModule(path), requiredAtRunTime, optionalPackages({ namespace: "absent" }), packagesInside],
  });
  const { inputs = {} } = compiled.metafile ?? {};
  const isModule = /\.m[jt]s$/.test(path) || inputs[relative(process.cwd(), path)]?.format === "esm";
  const body = withoutFileNames(compiled.code, inputs)
    .replace(missingInPattern, loadingInPattern)
    .replace(importInText, (_, before: string) => before + importName);
  const hashed = withoutPlaces(body).replace(/^ *"use strict";\n/gm, "");
  return {
    path,
    project: projectOf(dirname(path)) ?? dirname(path),
    isModule,
    code: `${isModule ? '"use strict";' : ""}return (async () => {${body}\n})();`,
    sourceMap: withSources(compiled.sourceMap, (source) => relative(dirname(path), source)),
    hash: createHash("sha256").update(hashed).digest("hex").slice(0, 16),
  };
}

/**
 * Returns the text of an ES module for a real process. It works in any folder.
 *
 * @returns undefined if Node can run the file as it is
 * @throws UsageError
 */
export async function compileNode(file: string): Promise<string | undefined> {
  const path = realPathOf(file);
  const require = `process.getBuiltinModule("node:module").createRequire(${entryName})`;
  const { code, sourceMap, metafile } = await compileUsersFile(path, {
    ...asNodeResolves,
    format: "esm",
    metafile: true,
    minifyWhitespace: false,
    keepNames: true,
    banner: { js: `const ${entryName} = process.argv[1] = ${JSON.stringify(path)}, require = ${require};` },
    plugins: [mainModule(path), ownAddons, optionalPackages({ external: true }), installedPackages],
  });
  if (!Object.keys(metafile?.inputs ?? {}).some((input) => /\.[cm]?tsx?$/.test(input))) return undefined;
  const map = Buffer.from(withSources(sourceMap, (source) => source)).toString("base64");
  return `${code}${sourceMapLink(map)}\n`;
}

function realPathOf(file: string): string {
  if (statSync(file, { throwIfNoEntry: false })?.isFile()) return realpathSync(file);
  const example = `\`\${import.meta.dirname}/${basename(file)}\``;
  throw new UsageError(`start: ${resolve(file)} is no file; give the path of the node's module, such as ${example}`);
}

const projectOf = (folder: string): string | undefined =>
  existsSync(join(folder, "package.json"))
    ? folder
    : dirname(folder) === folder
      ? undefined
      : projectOf(dirname(folder));

/** Adds the user's own texts for a debugger. The modules of the plugins get no name. @param nameOf gets a whole path */
function withSources(sourceMap: string, nameOf: (source: string) => string): string {
  const map: { readonly sources: readonly string[] } = JSON.parse(sourceMap);
  const paths = map.sources.map((it) => [it, decodeURI(it)].find(existsSync));
  const sources = paths.map((it) => (it === undefined ? "" : nameOf(resolve(it))));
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
      const main = source.replace(
        /\brequire\.main(?= *[!=]=)|(?<=== *)require\.main\b|\bimport\.meta\.main\b/g,
        (text) => (text.startsWith("import") ? "true" : "module").padEnd(text.length),
      );
      return main === source ? undefined : { contents: withPlace(main, basename(path)), loader: "default" };
    });
  },
});

/** As under Node, `require` or `import()` of a missing package fails only when it runs. */
const optionalPackages = (missing: OnResolveResult): Plugin => ({
  name: "optional-packages",
  setup(build) {
    build.onResolve({ filter: /^[^./#]/ }, async (request) => {
      const { path, kind } = request;
      if (isSearch(request) || kind === "import-statement" || isBuiltin(path)) return undefined;
      return (await findPackage(build, request)) ? undefined : { ...missing, path };
    });
  },
});

/** A real process loads an addon from its place in the project. */
const ownAddons: Plugin = {
  name: "own-addons",
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.node$/ }, ({ path, resolveDir }) =>
      existsSync(resolve(resolveDir, path)) ? { path: resolve(resolveDir, path), external: true } : undefined,
    );
  },
};

/** Each incarnation has its own built-in modules. A native addon ends the run only if the node loads it. */
const requiredAtRunTime: Plugin = {
  name: "required-at-run-time",
  setup({ onResolve, onLoad }) {
    const requiring = (name: string) => ({ contents: `module.exports = $faultlineRequire(${JSON.stringify(name)});` });
    onResolve({ filter: /^[^./#]|\.node$/ }, (request) => {
      const { path, resolveDir } = request;
      if (path === "faultline")
        return { errors: [{ text: 'a node cannot import "faultline"; only its store file can' }] };
      // A name such as "./util.node" may also stand for util.node.js.
      const isScript = [".js", ".ts"].some((ending) => existsSync(resolve(resolveDir, path + ending)));
      if (isSearch(request) || !(isBuiltin(path) || (isNative(path) && !isScript))) return undefined;
      return { path: isBuiltin(path) ? path : `native:${path}`, namespace: "run-time" };
    });
    onLoad({ filter: /^/, namespace: "run-time" }, ({ path }) => requiring(path));
    onLoad({ filter: /\.node$/, namespace: "file" }, ({ path }) => requiring(basename(path)));
  },
};

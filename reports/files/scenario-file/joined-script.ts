/*
 * Joins the module of a node and its packages into one script, for plans of version 5 of the machine. Their stacks and
 * the order of their imports depend on this form, and with them their digests.
 */

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, dirname, relative, resolve } from "node:path";
import type { Plugin } from "esbuild";
import { importInText, importName, type NodeScript } from "../../../scenarios/store/node-script.ts";
import { isNative } from "../../../scenarios/store/package-names.ts";
import { packagesInside, withoutFileNames } from "./bundle-store.ts";
import { compileUsersFile } from "./compile.ts";
import { mainModule, optionalPackages, realPathOf, withSources } from "./compile-node.ts";
import { asNodeResolves, isSearch } from "./compile-store.ts";
import { withoutPlaces } from "./module-places.ts";
import { projectOf } from "./project-files.ts";

/** For `require("./calls/" + name)`, the compiler takes all files of that folder, but finds only their whole names. */
const missingInPattern = /throw new Error\("Module not found in bundle: " \+ (\w+)\);/;
const loadingInPattern = "return $$faultlineRequire($1);";

/** Returns the script for the simulator. @param file as `start` names it @throws UsageError */
export async function joinedScriptOf(file: string): Promise<NodeScript> {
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
    modules: {
      [path]: {
        format: "joined",
        code: `${isModule ? '"use strict";' : ""}return (async () => {${body}\n})();`,
        sourceMap: withSources(compiled.sourceMap, (source) => relative(dirname(path), source)),
      },
    },
    hash: createHash("sha256").update(hashed).digest("hex").slice(0, 16),
  };
}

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

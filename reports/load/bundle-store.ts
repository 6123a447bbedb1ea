/*
 * Compiles a store file and its npm packages into one script for the simulator. Each run evaluates the script again, so no
 * state of a client outlasts a run.
 */
import { createHash } from "node:crypto";
import { isBuiltin } from "node:module";
import type { Metafile, Plugin } from "esbuild";
import { accelerators, isNative, nativeLoaders, packageNameOf } from "../../scenarios/targets/store/package-names.ts";
import { UsageError } from "../host/exit-code.ts";
import { compileUsersFile } from "./compile.ts";
import { asNodeResolves, findPackage, isSearch, notInstalled } from "./compile-store.ts";
import { withoutPlaces } from "./module-places.ts";

/** Plain data, so that it can be sent to a thread. */
export interface BundledStore {
  /**
   * The body of a function with the parameters `module`, `exports`, `require` and `$faultlineEntry`, the real path of the
   * file. It requires only Node's modules and "faultline", and has no absolute paths.
   */
  readonly code: string;
  /** Its sources are relative to the working directory. */
  readonly sourceMap: string;
  /** Of the file and its packages, wherever they are installed. */
  readonly hash: string;
}

const isOfPackage = (path: string): boolean => /(?:^|[\\/])node_modules[\\/]/.test(path);

/**
 * @param advice the last line of the error if a package has native code: the command for a drill
 * @throws UsageError
 */
export async function bundleStore(path: string, advice: string): Promise<BundledStore> {
  const compiled = await compileUsersFile(
    path,
    {
      ...{ format: "cjs", metafile: true, minifyWhitespace: false, legalComments: "none", ...asNodeResolves },
      resolveExtensions: [".tsx", ".ts", ".jsx", ".js", ".json", ".node"],
      // Node's own `import` would give a client the real network.
      supported: { "dynamic-import": false },
      plugins: [packagesInside],
    },
    "in the simulator",
  );
  const { inputs = {}, outputs = {} } = compiled.metafile ?? {};
  const entry = Object.values(outputs).find(({ entryPoint }) => entryPoint)?.entryPoint ?? "";
  const chain = chainToNativeCode(entry, inputs);
  if (chain !== undefined) {
    const names = [path, ...chain].join("\n  imports ");
    throw new UsageError(
      `the client of ${path} has native code, which cannot run in virtual time:\n  ${names}\n${advice}`,
    );
  }
  const code = withoutFileNames(compiled.code, inputs);
  // The compiler adds this directive wherever it finds a tsconfig.json above the file.
  const hashed = withoutPlaces(code).replace(/^ *"use strict";\n/gm, "");
  const hash = createHash("sha256").update(hashed).digest("hex").slice(0, 16);
  return { code, sourceMap: compiled.sourceMap, hash };
}

/** Puts the installed packages into the script. */
const packagesInside: Plugin = {
  name: "packages-inside",
  setup(build) {
    build.onLoad({ filter: /^/, namespace: "absent" }, ({ path }) => ({
      contents: `throw Object.assign(new Error(${JSON.stringify(`Cannot find module '${path}'`)}), { code: "MODULE_NOT_FOUND" });`,
    }));
    build.onLoad({ filter: /\.node$/, namespace: "file" }, () => ({ contents: "" }));
    build.onResolve({ filter: /^[^./#]|\.node$/ }, async (request) => {
      const { path, importer, kind } = request;
      if (isSearch(request) || kind === "entry-point") return undefined;
      if (path === "faultline" || isBuiltin(path) || nativeLoaders.test(packageNameOf(path))) return { external: true };
      // As under Node, a missing package is an error only when another package loads it.
      const isOptional = isOfPackage(importer) && kind !== "import-statement";
      const found =
        isOptional && accelerators.test(packageNameOf(path)) ? undefined : await findPackage(build, request);
      if (found !== undefined) return { path: found.path, sideEffects: found.sideEffects };
      if (isNative(path)) return { external: true };
      return isOptional ? { path, namespace: "absent" } : notInstalled(path);
    });
  },
};

/** Returns the shortest chain of files and packages from the entry to native code; undefined if it has none. */
function chainToNativeCode(entry: string, inputs: Metafile["inputs"]): readonly string[] | undefined {
  const chains = new Map<string, readonly string[]>([[entry, []]]);
  // The loop also visits the files that it adds.
  for (const [file, chain] of chains) {
    for (const { path, external } of inputs[file]?.imports ?? []) {
      const name = path.replace(/^.*node_modules\//, "");
      if (external ? isNative(path) : path.endsWith(".node")) return [...chain, name];
      if (!chains.has(path)) chains.set(path, [...chain, name]);
    }
  }
  return undefined;
}

/** The compiler names each file in a comment and in its wrapper, on lines of their own. All lines keep their numbers. */
const withoutFileNames = (code: string, inputs: Metafile["inputs"]): string =>
  code
    .replace(/^\/\/ (.*)$/gm, (line, name: string) => (Object.hasOwn(inputs, name) ? "" : line))
    .replace(/(?<=^ {2}(?:async )?)"(.*)"(?=\(.*\) \{$)/gm, (start, name: string) =>
      Object.hasOwn(inputs, name) ? "load" : start,
    );

/*
 * Compiles a store file of `--target` and its own imports into one ES module. Packages stay outside, because a client
 * may load native code or files of its own. They are searched from the file, and then from the working directory.
 */
import { existsSync, realpathSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import type { OnResolveArgs, Plugin, PluginBuild, ResolveResult } from "esbuild";
import type { PlannedStore } from "../../scenarios/plan/plan.ts";
import { packageNameOf } from "../../scenarios/targets/store/package-names.ts";
import { builtInStores, readStoreName, type StoreName } from "../../scenarios/targets/store/store-name.ts";
import { UsageError } from "../host/exit-code.ts";
import { compileUsersFile, placeOf, scriptName } from "./compile.ts";
import { entryName } from "./module-places.ts";

const root = join(import.meta.dirname, import.meta.url.endsWith(".js") ? "../../.." : "../..");

/** @throws UsageError if the file does not exist */
export function storePathOf({ name, isBuiltIn }: StoreName): string {
  const path = isBuiltIn ? join(root, "chaos/drill/targets/store/examples", `${name}.ts`) : name;
  if (existsSync(path)) return path;
  throw new UsageError(`${name} does not exist; give a store file, or one of ${builtInStores.join(", ")}`);
}

/**
 * The text by which a plan names its store. A file of the project gets a path from the working directory, so that a
 * committed plan also runs in another checkout.
 */
export function plannedTargetOf(text: string): string {
  const named = readStoreName(text);
  if ("problem" in named || named.isBuiltIn) return text;
  const path = realpathSync(named.name);
  const fromHere = relative(process.cwd(), path);
  const isOutside = fromHere.startsWith(`..${sep}`);
  const planned = !isOutside ? `.${sep}${fromHere}` : isAbsolute(named.name) ? path : fromHere;
  return `${planned}${text.slice(named.name.length)}`;
}

/**
 * Finds a store file with a relative path: from the working directory, or else from a folder above the plan or above the
 * working directory. Returns the store as it is if none of them has the file.
 */
export function foundStoreOf(store: PlannedStore, planFile: string): PlannedStore {
  const named = readStoreName(store.target);
  if ("problem" in named || named.isBuiltIn || existsSync(named.name)) return store;
  const above = (path: string): string[] => (dirname(path) === path ? [] : [dirname(path), ...above(dirname(path))]);
  const folders = [...above(resolve(planFile)), ...above(process.cwd())];
  const file = folders.map((folder) => resolve(folder, named.name)).find(existsSync);
  if (file === undefined) return store;
  return {
    ...store,
    target: plannedTargetOf(`${relative(process.cwd(), file)}${store.target.slice(named.name.length)}`),
  };
}

/** The value of `--target` with which a plan ran. @throws UsageError if its store file is missing here */
export function presentTargetOf({ target }: PlannedStore): string {
  const named = readStoreName(target);
  if ("problem" in named || named.isBuiltIn || existsSync(named.name)) return target;
  const settings = target.slice(named.name.length);
  throw new UsageError(
    `the plan ran with ${named.name}, which does not exist here; add --target FILE${settings} with the path of that file`,
  );
}

/** Resolves packages as Node does. */
export const asNodeResolves = { conditions: [], mainFields: ["main"] };

/** Whether the request is that of `findPackage`, which a plugin must pass on. */
export const isSearch = ({ pluginData }: OnResolveArgs): boolean => pluginData === findPackage;

export async function findPackage(build: PluginBuild, request: OnResolveArgs): Promise<ResolveResult | undefined> {
  const { path, kind } = request;
  for (const resolveDir of [request.resolveDir, process.cwd()]) {
    const found = await build.resolve(path, { kind, resolveDir, pluginData: findPackage });
    if (found.errors.length === 0) return found;
  }
  return undefined;
}

export const notInstalled = (specifier: string) => ({
  errors: [
    { text: `the package ${packageNameOf(specifier)} is not installed`, detail: { missing: packageNameOf(specifier) } },
  ],
});

/** The module has no place on the disk, so each package gets its absolute path. */
export const installedPackages: Plugin = {
  name: "installed-packages",
  setup(build) {
    build.onResolve({ filter: /^faultline$/ }, ({ path }) => ({ path, namespace: "store-api" }));
    build.onLoad({ filter: /^/, namespace: "store-api" }, () => ({
      contents: "export const { store, coreStore, setting } = globalThis.faultline;",
    }));
    build.onResolve({ filter: /^[^./]/ }, async (request) => {
      if (isSearch(request) || isBuiltin(request.path)) return undefined;
      const { path } = (await findPackage(build, request)) ?? {};
      if (path === undefined) return notInstalled(request.path);
      // An alias of tsconfig.json may name one of the user's own files.
      if (/\.[cm]?ts$/.test(path)) return { path };
      return { path: request.kind === "require-call" ? path : pathToFileURL(path).href, external: true };
    });
  },
};

/** @throws UsageError with file, line and column when the file does not compile */
export async function compileStore(path: string) {
  const file = JSON.stringify(realpathSync(path));
  const files: string[] = [];
  const listsFiles: Plugin = {
    name: "own-files",
    setup: ({ onLoad }) => onLoad({ filter: /^/, namespace: "file" }, (loaded) => void files.push(loaded.path)),
  };
  const compiled = await compileUsersFile(path, {
    format: "esm",
    ...asNodeResolves,
    banner: {
      js: `const ${entryName} = ${file}, require = process.getBuiltinModule("node:module").createRequire(${entryName});`,
    },
    plugins: [installedPackages, listsFiles],
  });
  return {
    /** The file and its own imports. */
    files,
    code: `${compiled.code}\n//# sourceURL=${scriptName}\n`,
    placeOf: (stack: string) => placeOf({ ...compiled, path: "" }, stack),
  };
}

/*
 * Gives each file in TypeScript the form that the project's own build gives it, before a drill joins them.
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Plugin, PluginBuild } from "esbuild";
import { isBuiltAsCommonJs, withImportsInPlace, withMarkedImports } from "../../scenarios/targets/store/common-js.ts";
import { withoutMetadata, withoutTsconfig } from "../../scenarios/targets/store/node-script.ts";
import { UsageError } from "../host/exit-code.ts";
import { type Tsconfig, Tsconfigs } from "../host/tsconfig.ts";
import { asNodeResolves, findPackage, isSearch } from "./compile-store.ts";
import { withPlace } from "./module-places.ts";
import type { ProjectBuild } from "./project-build.ts";

export const typeScript = /\.[cm]?tsx?$/;

/**
 * Applies the tsconfig.json of each file. esbuild itself ignores it for a file that a plugin has found.
 *
 * @param keepsModules no ES module becomes CommonJS
 */
export const asProjectBuilds = (entry: string, project: ProjectBuild, keepsModules: boolean): Plugin => ({
  name: "as-project-builds",
  setup(build) {
    const [tsconfigs, converted] = [new Tsconfigs(), new Set<string>()];
    const awaiting = new Map<string, Promise<boolean>>();
    build.onLoad({ filter: typeScript, namespace: "file" }, async ({ path }) => {
      const found = tsconfigs.of(path);
      const options: Tsconfig["options"] = found?.options ?? {};
      const order = {
        sourcefile: path,
        loader: path.endsWith("x") ? "tsx" : "ts",
        tsconfigRaw: JSON.stringify({ compilerOptions: found?.options ?? withoutTsconfig }),
        target: "node26",
        supported: { "import-source": true },
        sourcemap: "inline",
        keepNames: true,
      } as const;
      const plain =
        (found && project.emittedOf(path, found)) ?? (await build.esbuild.transform(readFileSync(path), order)).code;
      if (found?.options.emitDecoratorMetadata && /\b__decorateClass\(/.test(plain))
        throw new UsageError(withoutMetadata(path, found.path));
      const isCommonJs = !keepsModules && isBuiltAsCommonJs(path, typeAt(path), options);
      const code = isCommonJs ? await commonJsOf(plain, path, options, build) : plain;
      // Beside converted files, it would get a second instance of each package that has both forms.
      if (code === undefined) return { errors: [{ text: "this file must stay an ES module" }] };
      if (code !== plain) converted.add(path);
      const contents = withPlace(path === entry ? asMain(code) : code, relative(dirname(entry), path));
      return { contents, loader: "js" };
    });
    build.onResolve({ filter: /^[^./]/, namespace: "file" }, async (request) => {
      if (isSearch(request) || request.kind !== "require-call" || !converted.has(request.importer)) return undefined;
      const { path } = (await findPackage(build, request)) || {};
      if (path !== undefined && !awaiting.has(path)) awaiting.set(path, awaitsAtTop(path, build));
      const isForImport = await (path === undefined
        ? findPackage(build, { ...request, kind: "import-statement" })
        : awaiting.get(path));
      return isForImport ? { errors: [{ text: `only an ES module can load ${request.path}` }] } : undefined;
    });
  },
});

/** Returns undefined if it must stay an ES module: it has `import.meta`, or awaits at its top level. */
async function commonJsOf(code: string, path: string, options: Tsconfig["options"], { esbuild }: PluginBuild) {
  const { parse } = await import("es-module-lexer/minimal");
  const [requests, exported] = parse(code);
  // The lexer does not report an empty list of exports, which esbuild writes on a line of its own.
  const isModule = exported.length > 0 || requests.some(({ d }) => d < 0) || /^export \{\s*\};$/m.test(code);
  if (!isModule) return code;
  if (requests.some(({ d }) => d === -2)) return undefined;
  const order = { sourcefile: path, format: "cjs", sourcemap: "inline" } as const;
  try {
    return withImportsInPlace((await esbuild.transform(withMarkedImports(code, requests, options), order)).code);
  } catch (thrown) {
    if (!/Top-level await/.test(Object(thrown).message)) throw thrown;
    return undefined;
  }
}

/** Whether that file of a package, or one that it imports, awaits at its top level. Node reports its other faults. */
async function awaitsAtTop(path: string, { esbuild }: PluginBuild): Promise<boolean> {
  if (!existsSync(path) || !/\.m?js$/.test(path)) return false;
  const order = { bundle: true, write: false, platform: "node", format: "cjs", logLevel: "silent" } as const;
  return esbuild.build({ ...asNodeResolves, ...order, entryPoints: [path], plugins: [onlyStaticImports] }).then(
    () => false,
    (thrown) => /Top-level await/.test(Object(thrown).message),
  );
}

const onlyStaticImports: Plugin = {
  name: "only-static-imports",
  setup: ({ onResolve }) =>
    onResolve({ filter: /^/ }, ({ kind }) =>
      kind === "import-statement" || kind === "entry-point" ? undefined : { external: true },
    ),
};

function typeAt(path: string): string | undefined {
  const folder = projectOf(dirname(path));
  return folder && JSON.parse(readFileSync(join(folder, "package.json"), "utf8").replace(/^\uFEFF/, "")).type;
}

/** The nearest folder with a package.json. */
export const projectOf = (folder: string): string | undefined =>
  existsSync(join(folder, "package.json"))
    ? folder
    : dirname(folder) === folder
      ? undefined
      : projectOf(dirname(folder));

/** Lets the text see that it is the main module. */
export const asMain = (source: string): string =>
  source.replace(/\brequire\.main(?= *[!=]=)|(?<=== *)require\.main\b|\bimport\.meta\.main\b/g, (text) =>
    (text.startsWith("import") ? "true" : "module").padEnd(text.length),
  );

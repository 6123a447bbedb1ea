/*
 * Compiles a user's scenario file and its imports into one script. All threads run
 * this script, so an edit during a campaign changes nothing. "faultline" always means the running program: the file
 * also works outside a project that has the package installed.
 */
import { readFileSync, realpathSync, statSync } from "node:fs";
import { SourceMap } from "node:module";
import { basename, dirname, relative, resolve, sep } from "node:path";
import type { BuildFailure, BuildOptions, Message, Metafile, Plugin } from "esbuild";
import { nestingProblem } from "../../core/text.ts";
import * as authoring from "../../scenarios/search/authoring/index.ts";
import { UsageError } from "../host/exit-code.ts";
import { readTextFile } from "../host/text-file.ts";
import { withLoadingMarks } from "./forbidden-globals.ts";
import { placeDefinitions, placeFunction, withPlace } from "./module-places.ts";

/** Plain data, so that it can be sent to a thread. */
export interface CompiledScenario {
  /** As the user typed it. */
  readonly path: string;
  /** A CommonJS module. It contains no absolute paths, so it is equal on all machines. */
  readonly code: string;
  readonly sourceMap: string;
}

/** Lists the exports of "faultline", so that the compiler reports an unknown name. */
const runningProgram: Plugin = {
  name: "faultline",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^faultline$/ }, ({ path, namespace }) =>
      namespace === "scenario-api" ? { path, external: true } : { path, namespace: "scenario-api" },
    );
    onLoad({ filter: /^/, namespace: "scenario-api" }, () => ({
      contents: `export { ${Object.keys(authoring).join(", ")} } from "faultline";`,
    }));
  },
};

const markedPackages = (entry: string): Plugin => ({
  name: "marked-packages",
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]node_modules[\\/].*\.[cm]?js$/, namespace: "file" }, ({ path }) => {
      if (path === entry) return undefined;
      const source = withLoadingMarks(readFileSync(path, "utf8"));
      return { contents: withPlace(source, relative(dirname(entry), path)), loader: "default" };
    });
  },
});

/** The file runs again for each seed. */
const sourceBytesMax = 16 * 2 ** 20;

/**
 * Reads the user's own files as other text files are read: in the same encodings, and with limits. Each source gets its
 * place, also one of a package.
 */
const usersFiles = (entry: string): Plugin => ({
  name: "users-files",
  setup({ onLoad }) {
    onLoad({ filter: /\.([cm]?[jt]s|[jt]sx|json)$/, namespace: "file" }, ({ path }) => {
      const source = path.split(sep).includes("node_modules") ? readFileSync(path, "utf8") : readOwnFile(path);
      const contents = path.endsWith(".json") ? source : withPlace(source, relative(dirname(entry), path));
      return { contents, loader: "default" };
    });
  },
});

function readOwnFile(path: string): string {
  const source = readTextFile(path, sourceBytesMax);
  const problem = nestingProblem(source);
  if (problem !== undefined) throw new UsageError(`${path}: ${problem}; use fewer brackets within brackets`);
  return source;
}

/** @throws UsageError with file, line and column when the file does not compile */
export async function compileScenario(path: string): Promise<CompiledScenario> {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new UsageError(`--from ${path} is not a file; give a .ts or .js file whose default export is a scenario`);
  }
  return compileUsersFile(path, { format: "cjs", plugins: [runningProgram, markedPackages(realpathSync(path))] });
}

/**
 * Joins the file and its imports.
 *
 * @param where ends the error for syntax that only an ES module may have
 * @throws UsageError with file, line and column
 */
export async function compileUsersFile(
  path: string,
  options: BuildOptions,
  where = "in a scenario",
): Promise<CompiledScenario & { readonly metafile?: Metafile }> {
  const { build } = await import("esbuild");
  try {
    const { outputFiles, metafile } = await build({
      minifyWhitespace: true,
      ...options,
      entryPoints: [resolve(path)],
      bundle: true,
      platform: "node",
      target: "node26",
      supported: { "import-source": true },
      sourcemap: "external",
      sourcesContent: false,
      outfile: "compiled-scenario.cjs",
      write: false,
      logLevel: "silent",
      define: placeDefinitions,
      banner: { js: `${options.banner?.["js"] ?? ""}${placeFunction}` },
      plugins: [...(options.plugins ?? []), usersFiles(realpathSync(path))],
    });
    const textOf = (ending: string) => outputFiles.find((file) => file.path.endsWith(ending))?.text ?? "";
    return { path, code: textOf(".cjs"), sourceMap: textOf(".map"), ...(metafile && { metafile }) };
  } catch (error) {
    if (!isBuildFailure(error)) throw error;
    const unreadable = error.errors.find(({ detail }) => detail instanceof UsageError);
    if (unreadable !== undefined) throw unreadable.detail;
    const missing = error.errors.flatMap(({ detail }): string | [] => detail?.missing ?? []);
    if (missing.length === error.errors.length) throw new UsageError(needsText(path, [...new Set(missing)]));
    throw new UsageError([`${path} does not compile:`, ...error.errors.map((each) => lineOf(each, where))].join("\n"));
  }
}

/** A store file cannot run without its client, so the command that installs its server is read from its text. */
function needsText(path: string, packages: readonly string[]): string {
  const [, install] = /\binstall: *["'`](.+?)["'`],?$/m.exec(readOwnFile(path)) ?? [];
  const subject = packages.length === 1 ? `the package ${packages[0]} is` : `the packages ${packages.join(", ")} are`;
  return [
    `${basename(path)}: ${subject} not installed; run: npm install --save-dev ${packages.join(" ")}`,
    ...(install === undefined ? [] : [`if its server is not installed either, also run: ${install}`]),
  ].join("\n");
}

const isBuildFailure = (error: unknown): error is BuildFailure => error instanceof Error && "errors" in error;

function lineOf({ location, text }: Message, where: string): string {
  const place = location === null ? "" : `${location.file}:${location.line}:${location.column + 1}: `;
  const offer = `; a scenario can import ${Object.keys(authoring).join(", ")}, and a store file needs --target`;
  const hint = text.includes("scenario-api:") ? offer : "";
  const problem = text.replace(/\w+-api:/, "").replace(/with the "cjs" output format.*/, where);
  return `  ${place}${problem}${hint}`;
}

/** The name of the compiled code in stack traces. */
export const scriptName = "compiled-scenario";

/** File, line and column of the innermost frame in the user's code; only the file if the stack has no such frame. */
export function placeOf({ path, sourceMap }: CompiledScenario, stack: string): string {
  const frame = new RegExp(`${scriptName}:(\\d+):(\\d+)`).exec(stack);
  if (frame === null) return path;
  const entry = new SourceMap(JSON.parse(sourceMap)).findEntry(Number(frame[1]) - 1, Number(frame[2]) - 1);
  if (!("originalSource" in entry)) return path;
  return `${entry.originalSource}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}

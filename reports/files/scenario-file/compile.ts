/*
 * Compiles a user's scenario file and its imports into one script, because Node 20 cannot import TypeScript. All threads
 * run this script, so an edit during a campaign changes nothing. "faultline" always means the running program: the file
 * also works outside a project that has the package installed.
 */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import type { BuildFailure, Message, Plugin } from "esbuild";
import * as authoring from "../../../scenarios/authoring/index.ts";
import { UsageError } from "../../exit-code.ts";

/** Plain data, so that it can be sent to a thread. */
export interface CompiledScenario {
  /** As the user typed it. */
  readonly path: string;
  /** A CommonJS module. It contains no paths, so it is equal on all machines. */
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

/** @throws UsageError with file, line and column when the file does not compile */
export async function compileScenario(path: string): Promise<CompiledScenario> {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new UsageError(`--from ${path} is not a file; give a .ts or .js file whose default export is a scenario`);
  }
  const { build } = await import("esbuild");
  try {
    const { outputFiles } = await build({
      entryPoints: [resolve(path)],
      bundle: true,
      platform: "node",
      format: "cjs",
      target: "node20",
      minifyWhitespace: true,
      sourcemap: "external",
      sourcesContent: false,
      outfile: "compiled-scenario.cjs",
      write: false,
      logLevel: "silent",
      logOverride: { "empty-import-meta": "error" },
      plugins: [runningProgram],
    });
    const textOf = (ending: string) => outputFiles.find((file) => file.path.endsWith(ending))?.text ?? "";
    return { path, code: textOf(".cjs"), sourceMap: textOf(".map") };
  } catch (error) {
    if (!isBuildFailure(error)) throw error;
    throw new UsageError([`${path} does not compile; correct these errors:`, ...error.errors.map(lineOf)].join("\n"));
  }
}

const isBuildFailure = (error: unknown): error is BuildFailure => error instanceof Error && "errors" in error;

function lineOf({ location, text }: Message): string {
  const place = location === null ? "" : `${location.file}:${location.line}:${location.column + 1}: `;
  const hint = text.includes("scenario-api:") ? `; a scenario can import ${Object.keys(authoring).join(", ")}` : "";
  const problem = text.replace("scenario-api:", "").replace(/with the "cjs" output format.*/, "in a scenario");
  return `  ${place}${problem}${hint}`;
}

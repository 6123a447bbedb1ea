/*
 * Calls esbuild for one text, and waits for it.
 */

import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import process from "node:process";

/** The options of esbuild that the loader uses. The result ends with its source map. */
export interface TransformOrder {
  readonly sourcefile: string;
  readonly loader: "js" | "jsx" | "ts" | "tsx";
  readonly format?: "esm" | "cjs";
  readonly keepNames?: boolean;
  readonly tsconfigRaw?: string;
  readonly define?: Readonly<Record<string, string>>;
}

/** @throws a SyntaxError whose lines begin with file, line and column */
export type Transform = (source: string, order: TransformOrder) => string;

const always = {
  platform: "node",
  target: "node26",
  charset: "utf8",
  legalComments: "none",
  sourcemap: "inline",
  sourcesContent: false,
} as const;

/** The loader itself refuses such an import, when it runs. */
const supported = { "import-source": true };

/** For many files. It starts a thread, so it must not run inside a simulated run. */
export async function transformOnThread(): Promise<Transform> {
  const { transformSync } = await import("esbuild");
  return (source, order) => {
    try {
      return transformSync(source, { ...always, ...order, supported, logLevel: "silent" }).code;
    } catch (cause) {
      const errors: import("esbuild").Message[] | undefined = Object(cause).errors;
      if (errors === undefined) throw cause;
      const lines = errors.map(
        ({ location: at, text }) => `${order.sourcefile}:${at ? `${at.line}:${at.column + 1}:` : ""} ${text}`,
      );
      throw new SyntaxError(lines.join("\n"));
    }
  };
}

/** The sandbox of a run replaces the function of the module. */
const runProgram = spawnSync;

/** For a file that a node loads during a run. A synchronous child leaves nothing in the event loop. */
export const transformInChild: Transform = (source, { define = {}, ...order }) => {
  const ofEsbuild = createRequire(createRequire(import.meta.url).resolve("esbuild"));
  const file = process.platform === "win32" ? "esbuild.exe" : "bin/esbuild";
  const flags = [
    ...Object.entries({ ...always, ...order, logLevel: "error", color: false }).map(
      ([name, value]) => `--${name.replace(/[A-Z]/g, (it) => `-${it.toLowerCase()}`)}=${value}`,
    ),
    ...Object.keys(supported).map((name) => `--supported:${name}=true`),
    ...Object.entries(define).map(([name, value]) => `--define:${name}=${value}`),
  ];
  const program = ofEsbuild.resolve(`@esbuild/${process.platform}-${process.arch}/${file}`);
  const { error, status, stdout, stderr } = runProgram(program, flags, { input: source, maxBuffer: 2 ** 30 });
  if (error !== undefined) throw error;
  if (status === 0) return String(stdout);
  const lines = [...String(stderr).matchAll(/\[ERROR\] (.*)\n\n +.*:(\d+):(\d+):$/gm)].map(
    ([, text, line, column]) => `${order.sourcefile}:${line}:${Number(column) + 1}: ${text}`,
  );
  throw lines.length > 0 ? new SyntaxError(lines.join("\n")) : new Error(`esbuild has failed: ${stderr}`);
};

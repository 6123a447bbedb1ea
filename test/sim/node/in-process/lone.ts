/*
 * Starts lone-runner.ts.
 */

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { transform } from "esbuild";
import type { LoneResult, LoneTask } from "./lone-runner.ts";

/** This Node, and those that FAULTLINE_NODES lists. */
export const nodePrograms = [process.execPath, ...(process.env["FAULTLINE_NODES"]?.split(":") ?? [])];

/** The variables with which real Node answers as a node does. */
export const usualComputer = { PATH: process.env["PATH"], HOME: "/data", TZ: "UTC", LC_ALL: "C" };
/** None of these may reach a node. */
export const otherComputer = {
  TZ: "Asia/Kathmandu",
  LC_ALL: "tr_TR.UTF-8",
  FORCE_COLOR: "3",
  NO_COLOR: undefined,
  NODE_DEBUG: "own",
  TERM: "dumb",
};

/**
 * Runs the tasks one after the other in one thread of that Node.
 *
 * @param preload a module that changes Node first
 */
export async function runLone(
  node: string,
  tasks: readonly LoneTask[],
  { preload, env }: { readonly preload?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<readonly LoneResult[]> {
  // A loader for TypeScript would use real files in the background, so the runner gets the compiled product.
  const source = readFileSync(join(import.meta.dirname, "lone-runner.ts"), "utf8");
  const dist = pathToFileURL(join(import.meta.dirname, "../../../../dist"));
  const { code } = await transform(source.replace(/"(?:\.\.\/){3}\.\.(.*)\.ts"/g, `"${dist}$1.js"`), { loader: "ts" });
  const options = preload === undefined ? [] : ["--import", pathToFileURL(preload).href];
  const { stdout } = await promisify(execFile)(
    node,
    [...options, "--expose-gc", "--input-type=module", "-e", code, JSON.stringify(tasks)],
    { env: { ...process.env, ...env }, maxBuffer: 2 ** 26 },
  );
  return JSON.parse(stdout);
}

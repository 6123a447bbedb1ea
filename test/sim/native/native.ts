/*
 * What the tests of native guests share.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { whyNoNativeGuests } from "../../../sim/guest/native/support.ts";

/** Returns why these tests must be skipped, or undefined. Throws in CI, where they must run. */
export function whyNotNative(): string | undefined {
  const lacksCompiler = spawnSync("gcc", ["--version"]).status !== 0;
  const reason = whyNoNativeGuests() ?? (lacksCompiler ? "gcc is not installed (Debian package gcc)" : undefined);
  if (reason !== undefined && process.env["CI"] === "true") throw new Error(`native guests cannot run: ${reason}`);
  return reason;
}

/** Compiles a C file of this folder into that folder, and returns the path of the program. */
export function compiledC(name: string, folder: string): string {
  const path = join(folder, name);
  execFileSync("gcc", ["-O1", "-w", "-pthread", "-o", path, join(import.meta.dirname, `${name}.c`)]);
  return path;
}

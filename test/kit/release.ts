/*
 * Builds a release from the history of Git, with the libraries of its own lock file. It needs an npm registry.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { withCertificates } from "./build.ts";

const root = join(import.meta.dirname, "../..");

/** Compiles that commit in an empty directory, and returns the directory. */
export function buildRelease(commit: string, directory: string): string {
  execFileSync("git", ["archive", "--output", join(directory, "sources.tar"), commit], { cwd: root });
  execFileSync("tar", ["-xf", "sources.tar"], { cwd: directory });
  execFileSync("npm", ["ci", "--ignore-scripts", "--prefer-offline"], { cwd: directory, env: withCertificates() });
  execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-b", "--noCheck"], { cwd: directory });
  return directory;
}

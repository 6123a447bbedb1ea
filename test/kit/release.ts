/*
 * Builds a release from the history of Git.
 */
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");

/** Compiles that commit in an empty directory, and returns the directory. */
export function buildRelease(commit: string, directory: string): string {
  execFileSync("git", ["archive", "--output", join(directory, "sources.tar"), commit], { cwd: root });
  execFileSync("tar", ["-xf", "sources.tar"], { cwd: directory });
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  // The types of today's dependencies may differ.
  execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-b", "--noCheck"], { cwd: directory });
  return directory;
}

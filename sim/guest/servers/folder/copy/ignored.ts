/*
 * Asks git which files it ignores. Only git knows all sources of its patterns, and the files that it tracks despite them.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

/** Returns absolute paths below the folder. A directory stands for all its files. If git fails, it warns and returns none. */
export function ignoredBelow(folder: string, { isInRepository }: { readonly isInRepository: boolean }): Set<string> {
  if (isInRepository) return ask(folder, []);
  if (!existsSync(join(folder, ".gitignore"))) return new Set();
  const repository = mkdtempSync(join(tmpdir(), "faultline-git-"));
  try {
    const isMade = git(repository, ["--git-dir=.", "init", "--bare", "--template="]) !== undefined;
    return isMade ? ask(folder, [`--git-dir=${repository}`, "--work-tree=."]) : new Set();
  } finally {
    rmSync(repository, { recursive: true });
  }
}

function ask(folder: string, options: readonly string[]): Set<string> {
  const listing = git(folder, [
    ...options,
    "ls-files",
    "-z",
    "--others",
    "--ignored",
    "--exclude-standard",
    "--directory",
  ]);
  return new Set(listing?.split("\0").flatMap((line) => (line === "" ? [] : resolve(folder, line))));
}

/** The option keeps git from starting a daemon in the real repository. */
function git(cwd: string, words: readonly string[]): string | undefined {
  const { status, stdout, stderr, error } = spawnSync("git", ["-c", "core.fsmonitor=false", ...words], {
    cwd,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  if (status === 0) return stdout;
  const reason = error?.message ?? stderr.split("\n")[0];
  process.stderr.write(`faultline: .gitignore has no effect on the copy, because git fails: ${reason}\n`);
  return undefined;
}

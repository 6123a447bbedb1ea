/*
 * Asks git which files it ignores. Only git knows all sources of its patterns, and the files that it tracks despite them.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { isBelow } from "../../../../reports/host/paths.ts";
import type { Scope } from "./scope.ts";

const answers = new WeakMap<Scope, Map<string, boolean>>();

/** Returns the names that git ignores, and asks about each once. In an ignored working directory, all files count. */
export function ignoredIn(scope: Scope, names: readonly string[]): string[] {
  const { project, from } = scope;
  const known = answers.get(scope) ?? new Map<string, boolean>();
  answers.set(scope, known);
  const asked = names
    .map((name) => scope.pathOf(name))
    .filter((it) => !known.has(it) && scope.roleOf(it) === "project");
  const matched = ignoredAmong(project, asked.length === 0 ? [] : [from, ...asked]);
  const tracked = matched.size === 0 ? matched : ask(project, ["ls-files", "-zci", "--exclude-standard"]);
  for (const path of asked)
    known.set(path, matched.has(path) && !tracked.has(path) && !(matched.has(from) && isBelow(path, from)));
  return names.filter((name) => known.get(scope.pathOf(name)));
}

/** Takes absolute paths, which need not exist. */
export function ignoredAmong(project: string, paths: readonly string[]): Set<string> {
  const asked = paths.filter((path) => path.startsWith(`${project}/`) && !path.includes("/.git/"));
  return asked.length === 0
    ? new Set()
    : ask(project, ["check-ignore", "-z", "--stdin", "--no-index"], asked.join("\0"));
}

function ask(project: string, words: readonly string[], input = ""): Set<string> {
  const listWith = (...options: string[]): Set<string> => {
    const lines = git(project, [...options, ...words], input)?.split("\0");
    return new Set(lines?.flatMap((line) => (line === "" ? [] : resolve(project, line))));
  };
  if (existsSync(join(project, ".git"))) return listWith();
  if (!existsSync(join(project, ".gitignore"))) return new Set();
  const repository = mkdtempSync(join(tmpdir(), "faultline-git-"));
  try {
    const isMade = git(repository, ["--git-dir=.", "init", "--bare", "--template="]) !== undefined;
    return isMade ? listWith(`--git-dir=${repository}`, "--work-tree=.") : new Set();
  } finally {
    rmSync(repository, { recursive: true });
  }
}

/** The option keeps git from starting a daemon in the real repository. */
function git(cwd: string, words: readonly string[], input = ""): string | undefined {
  const { status, stdout, stderr, error } = spawnSync("git", ["-c", "core.fsmonitor=false", ...words], {
    cwd,
    input,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  // check-ignore exits with 1 if no path matches.
  if (status === 0 || (status === 1 && words.includes("check-ignore"))) return stdout;
  const reason = error?.message ?? stderr.split("\n")[0];
  process.stderr.write(`faultline: .gitignore has no effect, because git fails: ${reason}\n`);
  return undefined;
}

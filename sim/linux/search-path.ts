/*
 * Finds programs as the user's shell does, and gives a guest the shortest PATH with which it finds the same ones. The
 * user's whole PATH would make the runs differ from one shell to the next.
 */

import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isExecutable, isReadable } from "../../reports/host/paths.ts";

/** A build lies in a cache whose path differs between users, so guests see it here. */
export const buildFolder = "/usr/local/bin";
/** They are also the default PATH of Docker. */
export const standardFolders = ["/usr/local/sbin", buildFolder, "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
const scriptBytesMax = 100_000;

/** Where a command finds its programs. */
export interface SearchPath {
  readonly folders: readonly string[];
  /** The programs for which it has more than the standard folders. */
  readonly programs: readonly string[];
}

const findIn = (folders: readonly string[], name: string): string | undefined =>
  folders.map((folder) => resolve(folder, name)).find(isExecutable);

/** Returns the real path of the program that the user's shell would run, if there is one. */
export const findProgram = (word: string): string | undefined =>
  findIn(word.includes("/") ? ["."] : [...(process.env["PATH"]?.split(":") ?? []), ...standardFolders], word);

/** A search starts the same commands thousands of times. */
const known = new Map<string, SearchPath>();

/** @param builds the names of the programs that Faultline has compiled */
export function searchPathOf(words: readonly string[], builds: readonly string[]): SearchPath {
  const key = JSON.stringify([process.env["PATH"], words, builds]);
  const path = known.get(key) ?? newSearchPath(words, builds);
  known.set(key, path);
  return path;
}

function newSearchPath(words: readonly string[], builds: readonly string[]): SearchPath {
  const parts = words.flatMap(partsOf);
  const all = [...parts, ...impliedBy([...new Set([...words, ...parts])])];
  const programs = all
    .filter((name) => /^\w[\w.+-]*$/.test(name) && !builds.includes(name))
    .flatMap((name) => {
      const [found, usual] = [findProgram(name), findIn(standardFolders, name)];
      if (found === undefined) return [];
      const isUsual = usual !== undefined && realpathSync(usual) === realpathSync(found);
      return isUsual && !isInVirtualEnvironment(found) ? [] : found;
    });
  return { folders: [...new Set([...programs.map((path) => dirname(path)), ...standardFolders])], programs };
}

const partsOf = (text: string): string[] => text.split(/[\s;&|()]+/);

/** Its Python is only a link to the system's, but finds other packages because of the link's place (PEP 405). */
const isInVirtualEnvironment = (program: string): boolean => existsSync(join(program, "../../pyvenv.cfg"));

/**
 * The programs that a command needs without naming them as a word: the one after `#!/usr/bin/env` in its scripts, and
 * those of an active virtual environment. A command without any Python does not depend on that environment.
 */
function impliedBy(words: readonly string[]): readonly string[] {
  const quoted = words.flatMap((word) => word.split(/["']/));
  const scripts = quoted.flatMap(scriptNamedBy);
  const interpreters = scripts.flatMap((text) => /^#!\s*\S*\/env\s+(?:-S\s+)?(\S+)/.exec(text)?.slice(1) ?? []);
  const python = findProgram("python3");
  if (python === undefined || !isInVirtualEnvironment(python)) return interpreters;
  const names = new Set([...words, ...scripts].flatMap((text) => text.match(/\w[\w.+-]*/g) ?? []));
  const isOfEnvironment = (name: string): boolean =>
    name.endsWith(".py") || findIn([dirname(python)], name) !== undefined;
  return [...names].some(isOfEnvironment) ? [...interpreters, "python3"] : interpreters;
}

/** Returns its text, or none if the word names no script. */
function scriptNamedBy(word: string): readonly string[] {
  const path = findProgram(word) ?? word;
  if (!isReadable(path) || statSync(path).size > scriptBytesMax) return [];
  const text = readFileSync(path, "latin1");
  return text.startsWith("#!") || path.endsWith(".sh") ? [text] : [];
}

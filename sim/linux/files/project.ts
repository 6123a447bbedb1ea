/*
 * Gives the user's project a fixed path in guests. The length of a path moves a program's memory, and logs print it, so
 * the real path would make each checkout replay differently.
 *
 * The folder of the store file is /_/_/_/_/project, and each `_` shows one of the real folders above it. A program can
 * therefore still reach ../target or ../../node_modules, also if it resolves such a path without asking the kernel.
 */

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, normalize } from "node:path";
import { isBelow } from "../../../reports/host/paths.ts";

/** A real folder, and its path in guests. */
export interface ProjectFolder {
  readonly path: string;
  readonly realPath: string;
}

/** Guests see at least this many folders above the store file's folder, and more if the project's root is further up. */
const foldersAboveMin = 4;
const rootMarkers = [".git", "package.json", "go.mod", "Cargo.toml", "pyproject.toml", "pom.xml"];
/** A path in these folders has its own meaning in guests, also if a store file lies there. */
const systemFolder = /^\/(?:tmp|var|var\/tmp|run|dev|dev\/shm|data|usr|usr\/local|etc|opt)?$/;
/** The folders around one store file. */
export class Project {
  /** The real path of the store file's folder. */
  readonly folder: string;
  /** That folder, and then those above it. */
  readonly folders: readonly ProjectFolder[];
  /** The real path of the outermost one that belongs to the project. */
  readonly root: string;
  readonly #pathInText: RegExp;

  /** Returns undefined for a folder such as /tmp, which is no project. @param folder has no links */
  static around(folder: string): Project | undefined {
    return systemFolder.test(folder) ? undefined : new Project(folder);
  }

  private constructor(folder: string) {
    const upwards = (path: string, realPath: string): ProjectFolder[] =>
      path === "/" ? [] : [{ path, realPath }, ...upwards(dirname(path), dirname(realPath))];
    this.folder = folder;
    const above = ancestorsOf(folder);
    this.root = rootAmong(above) ?? folder;
    this.folders = upwards(`${"/_".repeat(Math.max(foldersAboveMin, above.indexOf(this.root)))}/project`, folder);
    const starts = this.folders.flatMap(({ realPath }) =>
      isBelow(realPath, this.root) ? RegExp.escape(realPath) : [],
    );
    const [before, after] = [String.raw`(?<=^|[^\w./~}-]|file://|(?:^|\s)-[A-Za-z])`, String.raw`(?=$|[/\s:;,"'<)])`];
    this.#pathInText = new RegExp(`${before}(?:${starts.join("|")})(?:/\\.\\.)*${after}`, "g");
  }

  /** The path in guests. A path outside the project stays as it is. */
  pathOf(realPath: string): string {
    return isBelow(realPath, this.root) ? this.#nearestPathOf(realPath) : realPath;
  }

  /** Replaces the project's paths in an argument, a variable or a file of settings. */
  rewritten(text: string): string {
    return text.replace(this.#pathInText, (found, at: number) =>
      meansFolder(found, text.slice(at + found.length)) ? this.#nearestPathOf(normalize(found)) : found,
    );
  }

  #nearestPathOf(realPath: string): string {
    const folder = this.folders.find((each) => each.realPath !== "/" && isBelow(realPath, each.realPath));
    return folder === undefined ? realPath : `${folder.path}${realPath.slice(folder.realPath.length)}`;
  }
}

/** In doubt, a text stays as it is, because guests can also use the real path. @param rest the text after the path */
function meansFolder(path: string, rest: string): boolean {
  // A name such as /app may also be the path of a URL.
  if (dirname(path) === "/") return /^\/[\w.@+-]+/.exec(rest)?.some((name) => existsSync(path + name)) === true;
  // "/home/kv" may be the beginning of "/home/kv build".
  return /^[^/\n][^/\n:"']*/.exec(rest)?.some((end) => existsSync(path + end)) !== true;
}

const ancestorsOf = (path: string): string[] => (path === "/" ? [] : [path, ...ancestorsOf(dirname(path))]);

/** @param folders the innermost first */
function rootAmong(folders: readonly string[]): string | undefined {
  const possible = folders.filter((folder) => !systemFolder.test(folder) && folder !== homedir());
  const isMarked = (folder: string): boolean =>
    folder === process.cwd() || rootMarkers.some((name) => existsSync(join(folder, name)));
  return possible.find((folder) => existsSync(join(folder, ".git"))) ?? possible.findLast(isMarked);
}

/** Whether an installer has written this file, and not the user. */
export const isInstalled = (path: string): boolean => /\/(?:lib(?:64)?\/python\d[\w.]*|node_modules)\//.test(path);

/** Whether a path in guests leads through the project's folders. */
export const isInProject = (path: string): boolean => isBelow(path, "/_");

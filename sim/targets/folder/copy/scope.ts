/*
 * Says what each real path means for a command on a copy: its name in reports, and whether the rules compare it.
 */

import { constants, existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { defaultOut, isBelow, isExecutable, mayAccess } from "../../../../reports/host/paths.ts";
import { type CopySettings, copyFileName } from "../../../../scenarios/targets/folder/copy/copy.ts";
import { BuildError } from "../../../go/compile/go/build-error.ts";
import { isInstalled } from "../../../linux/files/project.ts";

/**
 * - "wanted": the user has named it, so it counts even if git ignores it.
 * - "project" and "outside": it counts, unless git ignores it.
 * - "ignored": an installed package, a cache of the project, or a path of `--ignore`.
 * - "cache" and "likelyCache" lie outside the project. Only its name suggests the second.
 * - "temporary": the command creates it in /tmp.
 */
export type Role = "wanted" | "project" | "outside" | "ignored" | "cache" | "likelyCache" | "temporary";

/** A directory of reports has this empty file, and no command sees it. */
export const reportsMarker = ".faultline-reports";
/** A directory with one of these files is a cache or a virtual environment. */
export const cacheMarkers = ["CACHEDIR.TAG", "pyvenv.cfg"];

const packageFolder = /\/(?:node_modules|__pycache__|node-compile-cache)(?:\/|$)/;
const likelyCache =
  /\/(?:[^/]*[._-])?(?:caches?|logs?|te?mp|telemetry)(?:\.\d+|\.json)?(?:\/|$)|\/\.local\/state\/|update-?(?:notifier|check)|\.pid$/i;
/** The folders of which each machine has its own, with the first name in them. */
const topOf = (path: string): string | undefined =>
  /^\/(?:tmp|data|var\/tmp|run|dev\/shm)(?:\/[^/]+|$)/.exec(path)?.[0];

/** Whether the folder has any of these names. */
export const has = (folder: string, ...names: string[]): boolean => names.some((it) => existsSync(join(folder, it)));
/** The path itself comes first, and / is left out. */
export const ancestorsOf = (path: string): string[] => (path === "/" ? [] : [path, ...ancestorsOf(dirname(path))]);
const isInAny = (path: string, folders: readonly string[]): boolean => folders.some((it) => isBelow(path, it));
/** Adds the place to which each link leads. */
export const withTargets = (paths: readonly string[]): string[] =>
  paths.flatMap((path) => (existsSync(path) ? [path, realpathSync(path)] : path));

/** The repository or the package that contains a folder, or else that folder. */
export function projectAround(from: string): string {
  const above = ancestorsOf(from).filter((folder) => folder === from || folder !== homedir());
  const nearestWith = (...names: string[]) => above.find((folder) => has(folder, ...names));
  return nearestWith(".git") ?? nearestWith("package.json", "go.mod", "Cargo.toml", "pyproject.toml") ?? from;
}

/** Whether Faultline has written the directory, or all that it contains. */
export function isOutput(folder: string): boolean {
  if (folder.endsWith(`/${defaultOut}`) || has(folder, reportsMarker, copyFileName)) return true;
  const entries = mayAccess(folder, constants.R_OK) ? readdirSync(folder, { withFileTypes: true }) : [];
  return entries.length > 0 && entries.every((it) => it.isDirectory() && isOutput(join(folder, it.name)));
}

/** All its paths are real and absolute. */
export class Scope {
  readonly from: string;
  readonly project: string;
  /** Undefined: the command gets an empty home, as each folder of format 1 does. */
  readonly home: string | undefined;
  readonly included: readonly string[];
  /** The places in folders such as /tmp that have files of the user. */
  readonly tops: readonly string[];
  readonly #namedFiles: readonly string[];
  readonly #ignored: readonly string[];
  readonly #caches: readonly string[];
  /** Reports name the files below these paths from the working directory. */
  readonly #near: readonly string[];
  readonly #marked = new Map<string, boolean>();

  /** @throws BuildError */
  constructor({ format, from, named, include, ignore = [] }: CopySettings) {
    if (from === "/") throw new BuildError("the folder / is no project: change to the folder that has your files");
    const absolute = (paths: readonly string[]): string[] =>
      withTargets(paths.map((path) => resolve(from, path.replace(/^~(?=\/)/, homedir))));
    this.from = from;
    this.project = projectAround(from);
    this.home = format > 1 && homedir() !== "/" && existsSync(homedir()) ? realpathSync(homedir()) : undefined;
    this.included = absolute(include);
    this.#ignored = absolute(ignore);
    this.#namedFiles = absolute(named).filter(
      (path) => existsSync(path) && statSync(path).isFile() && !isExecutable(path) && !isInstalled(path),
    );
    const caches = [".cache", ".npm", process.env["XDG_CACHE_HOME"] || ".cache"];
    this.#caches = withTargets(caches.map((path) => resolve(homedir(), path))).filter((it) => !isBelow(from, it));
    this.#near = [this.project, ...absolute([...include, ...named].filter((path) => isBelow(path, "..")))];
    const used = absolute(named).filter((path) => topOf(`${path}/x`) !== `${path}/x`);
    this.tops = [this.project, this.home ?? "", ...this.included, ...used].flatMap((path) => topOf(path) ?? []);
  }

  /** The path need not exist. */
  roleOf(path: string): Role {
    const lengthAmong = (all: readonly string[]) =>
      Math.max(0, ...all.map((it) => (isBelow(path, it) ? it.length : 0)));
    const [included, ignored] = [lengthAmong(this.included), lengthAmong(this.#ignored)];
    if (included + ignored > 0) return included > ignored ? "wanted" : "ignored";
    const { from, project, home } = this;
    const [isInProject, isNamed, top] = [isBelow(path, project), this.#namedFiles.includes(path), topOf(path)];
    if (isInProject && isNamed) return "wanted";
    if (isInAny(path, this.#caches)) return "cache";
    if (top !== undefined && !isInAny(path, this.tops)) return existsSync(top) ? "likelyCache" : "temporary";
    // The names of the folders above the user's own places mean nothing.
    const base = [from, project, home, top].find((it) => it !== undefined && isBelow(path, it)) ?? "";
    const rest = path.slice(base.length);
    if (packageFolder.test(rest) || this.#isMarked(path)) return isInProject ? "ignored" : "cache";
    if (isInProject && !this.isSetting(path)) return "project";
    if (isInstalled(rest) || rest.includes("/.cache/")) return "cache";
    if (isNamed) return "wanted";
    return likelyCache.test(rest) && !path.includes("/.git/") ? "likelyCache" : "outside";
  }

  /** Whether it lies in a folder such as /tmp, which a reboot may empty, and in no place that the user has chosen. */
  isVolatile(path: string): boolean {
    const chosen = [this.project, this.home ?? this.project, "/data", ...this.included];
    return topOf(path) !== undefined && !isInAny(path, chosen);
  }

  /** Whether the project contains the home, and the path lies in a hidden entry of the home. */
  isSetting(path: string): boolean {
    return this.home !== undefined && isBelow(this.home, this.project) && path.startsWith(`${this.home}/.`);
  }

  /** Whether the path has data of the user, and is no cache, package or temporary file. */
  isData(path: string): boolean {
    return ["wanted", "project", "outside"].includes(this.roleOf(path));
  }

  /** Whether a place of the user lies in this directory, whatever its own role is. */
  leadsToData(path: string): boolean {
    return [this.from, this.home ?? "", ...this.tops, ...this.included, ...this.#namedFiles].some((it) =>
      isBelow(it, path),
    );
  }

  /** The path as the user would write it. */
  nameOf(path: string): string {
    if (isInAny(path, this.#near)) return relative(this.from, path).replace(/^~\//, "./~/");
    return this.home !== undefined && isBelow(path, this.home) ? `~${path.slice(this.home.length)}` : path;
  }

  pathOf(name: string): string {
    return name.startsWith("~/") ? `${this.home}${name.slice(1)}` : resolve(this.from, name);
  }

  #isMarked(path: string): boolean {
    if (path === "" || dirname(path) === path || isBelow(this.from, path)) return false;
    const isMarked = this.#marked.get(path) ?? (this.#isMarked(dirname(path)) || has(path, ...cacheMarkers));
    this.#marked.set(path, isMarked);
    return isMarked;
  }
}

/*
 * Keeps compiled programs. The name of a file ends with the hash of its content, so a damaged one is recognized.
 */
import { createHash, randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { cacheFolder } from "../../../reports/host/cache-folder.ts";
import { unlessFailsWith } from "../../../reports/host/paths.ts";
import { BuildError, RemovedFromCache } from "./go/build-error.ts";

export interface CachedProgram {
  readonly path: string;
  /** The first 16 hex digits of its SHA-256. */
  readonly hash: string;
}

export interface CacheRequest {
  /** Begins the names of the files. Equal keys must give equal programs. */
  readonly key: string;
  /** Begins the keys of all builds of one folder or release. Only the last few that were used stay. */
  readonly series?: string;
  /** `build` also writes the file {@link factsPathOf}. */
  readonly hasFacts?: true;
  /** The program runs on this machine, not in the simulator. */
  readonly isNative?: true;
  readonly signal: AbortSignal;
  readonly onNote: (text: string) => void;
  /** Builds the program in an empty folder, and returns its path. */
  build(work: string): Promise<string>;
}

/** A builder touches its lock this often. A lock that is much older belongs to a command that was killed. */
const touchEveryMs = 1_000;
const abandonedAfterMs = 15_000;
const seriesBuildsMax = 4;

export { cacheFolder };

export const hashOf = (bytes: Uint8Array | string): string =>
  createHash("sha256").update(bytes).digest("hex").slice(0, 16);

/** The file of a program that {@link cachedOrBuilt} has returned. @throws BuildError */
export function cachedPathOf(hash: string): string {
  const folder = cacheFolder();
  const file = (existsSync(folder) ? readdirSync(folder) : []).find((name) =>
    name.replace(/\.(?:wasm|bin)$/, ".").endsWith(`-${hash}.`),
  );
  if (file === undefined) throw new RemovedFromCache(`the build ${hash} was removed from ${folder}`);
  return join(folder, file);
}

/** A file beside the program, for what its build has found out. */
export const factsPathOf = (key: string): string => join(cacheFolder(), `${key}.json`);

export const isCachedAs = (key: string, hash: string): boolean =>
  ["wasm", "bin"].some((kind) => existsSync(join(cacheFolder(), `${key}-${hash}.${kind}`)));

/** The end of the note on a build. After a build whose key begins alike, Go compiles only what has changed. */
export function hintOnFirstBuild(keyStart: string, kind: "wasm" | "bin"): string {
  const names = existsSync(cacheFolder()) ? readdirSync(cacheFolder()) : [];
  const isFirst = !names.some((name) => name.startsWith(`${keyStart}-`) && name.endsWith(`.${kind}`));
  return isFirst ? "; the first build can take minutes" : "";
}

/** Returns the program, and builds it if necessary. Commands that ask at the same time share one build. */
export async function cachedOrBuilt(request: CacheRequest): Promise<CachedProgram> {
  const folder = cacheFolder();
  const onWait = (): void => request.onNote("another command builds the same program; waiting for it");
  try {
    mkdirSync(folder, { recursive: true });
    const cached = lookUp(folder, request);
    if (cached !== undefined) return cached;
    const lock = await lockInCache(request.key, request.signal, onWait);
    try {
      return lookUp(folder, request) ?? (await buildIn(lock.work, request));
    } finally {
      lock.release();
    }
  } catch (error) {
    if (!(error instanceof Error && "syscall" in error) || request.signal.aborted) throw error;
    const path = "path" in error && typeof error.path === "string" ? error.path : folder;
    if (!path.startsWith(folder) && !folder.startsWith(path))
      throw new BuildError(`the build has failed: ${error.message}`);
    throw unusableCache(error);
  }
}

/** The error for a failed call on the cache's folder. */
export const unusableCache = ({ message }: Error): BuildError =>
  new BuildError(`the cache ${cacheFolder()} cannot be used (${message}): set FAULTLINE_CACHE to another folder`);

const extensionOf = ({ isNative }: CacheRequest): string => (isNative ? ".bin" : ".wasm");

function lookUp(folder: string, request: CacheRequest): CachedProgram | undefined {
  const [{ key, onNote }, extension] = [request, extensionOf(request)];
  for (const file of readdirSync(folder).filter((name) => name.startsWith(`${key}-`) && name.endsWith(extension))) {
    const path = join(folder, file);
    const hash = hashOf(readFileSync(path));
    if (file === `${key}-${hash}${extension}` && (!request.hasFacts || hasWholeFacts(key))) {
      if (request.series !== undefined) markAsUsed(path);
      return { path, hash };
    }
    onNote(`${path} is damaged, and is built again`);
    rmSync(path, { force: true });
  }
  return undefined;
}

const hasWholeFacts = (key: string): boolean =>
  existsSync(factsPathOf(key)) && readFileSync(factsPathOf(key), "utf8").endsWith("}");

/** Sets the time by which the cache finds what was unused for longest. */
export const markAsUsed = (path: string): void => unlessReadOnly(() => utimesSync(path, new Date(), new Date()));

/** Makes an optional change. A cache that this user cannot change still serves its content. */
export function unlessReadOnly(change: () => void): void {
  unlessFailsWith(["EROFS", "EPERM", "EACCES"], change);
}

/** Each edit of a folder gives a new program of many megabytes. */
function removeOldBuilds(series: string): void {
  const folder = cacheFolder();
  const builds = readdirSync(folder)
    .filter((name) => name.startsWith(`${series}-`) && /\.(?:wasm|bin)$/.test(name))
    .map((name) => ({ name, usedMs: statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? 0 }));
  for (const { name } of builds.sort((a, b) => b.usedMs - a.usedMs).slice(seriesBuildsMax)) {
    rmSync(join(folder, name), { force: true });
    rmSync(factsPathOf(name.slice(0, name.lastIndexOf("-"))), { force: true });
  }
}

/** Removes the files of all killed builds, because the key of a working tree does not occur again after an edit. */
function removeAbandonedLocks(folder: string): void {
  for (const name of readdirSync(folder).filter((each) => /^(?:etcd|go|images|native)-.+\.building$/.test(each))) {
    const touchedMs = statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs;
    if (touchedMs !== undefined && Date.now() - touchedMs > abandonedAfterMs) removeLock(join(folder, name));
  }
}

/** Frees the name first. The removal takes seconds, in which another command may take the lock and begin to build. */
function removeLock(lock: string): void {
  const aside = join(dirname(lock), `go-${randomUUID()}.building`);
  // Another command may be faster.
  unlessFailsWith(["ENOENT"], () => renameSync(lock, aside));
  removeFolder(aside);
}

/** A recursive mkdir would report a read-only file system as ENOENT. */
function tryLock(lock: string): true | undefined {
  return unlessFailsWith(["EEXIST"], () => {
    mkdirSync(lock);
    return true;
  });
}

export interface CacheLock {
  /** An empty folder, which is removed with the lock. */
  readonly work: string;
  release(): void;
}

/** Waits until no other command has the lock of this key, and takes it. `onWait` is called at most once. */
export async function lockInCache(key: string, signal: AbortSignal, onWait: () => void): Promise<CacheLock> {
  const folder = cacheFolder();
  const lock = join(folder, `${key}.building`);
  mkdirSync(folder, { recursive: true });
  for (let hasTold = false; ; hasTold = true) {
    removeAbandonedLocks(folder);
    if (tryLock(lock)) break;
    if (!hasTold) onWait();
    await pause(touchEveryMs, undefined, { signal });
  }
  const work = mkdtempSync(join(lock, "work-"));
  // A command that was stopped for long has lost its lock and its folder. The lock may now belong to another command.
  const touching = setInterval(() => existsSync(work) && markAsUsed(lock), touchEveryMs);
  const release = (): void => {
    clearInterval(touching);
    if (existsSync(work)) removeFolder(lock);
  };
  return { work, release };
}

async function buildIn(work: string, request: CacheRequest): Promise<CachedProgram> {
  const built = await request.build(work);
  const hash = hashOf(readFileSync(built));
  const path = join(cacheFolder(), `${request.key}-${hash}${extensionOf(request)}`);
  renameSync(built, path);
  if (request.series !== undefined) removeOldBuilds(request.series);
  return { path, hash };
}

/** An interrupted compiler may still be writing. */
const removeFolder = (path: string): void => rmSync(path, { recursive: true, force: true, maxRetries: 5 });

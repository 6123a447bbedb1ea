/*
 * Opens, measures and deletes one LMDB environment, which has a database for each bucket. backend.ts decides which
 * environment is the current backend.
 */

import { mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Database, open as openEnvironment, type RootDatabase } from "lmdb";
import { type Bucket, buckets } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { syncDirectory } from "../disk/sync.ts";
import { BackendError, DamagedBackend, replacementRemedy } from "../start-error.ts";
import { openPooled, type PooledDatabase } from "./buffer-pool.ts";
import { problemOfBackend } from "./check.ts";
import { formatEntry, RecordReader } from "./records.ts";
import { removeContent, reportFailedRemoval } from "./removal.ts";

type Bytes = Uint8Array;
type Range = { readonly from: Bytes; readonly to: Bytes | undefined };

/** One LMDB environment with a database for each bucket. */
export interface Environment {
  readonly directory: string;
  readonly root: RootDatabase<Bytes, Bytes>;
  readonly databases: { readonly [Name in Bucket]: Database<Bytes, Bytes> };
  /** Each stored value must pass through it. */
  readonly records: RecordReader;
  /** Second handles for long scans with borrowed buffers; opened on first use. */
  readonly pooled: Map<Bucket, PooledDatabase>;
  /** Open views. A replaced environment is closed with its last view. */
  views: number;
  replaced: boolean;
  closed: boolean;
  /** Set by {@link discard}. Resolves when the space of the files is free, or a failure was reported. */
  removal?: Promise<void>;
}

/** @throws DamagedBackend, or BackendError if the file is missing or LMDB cannot open it */
export function openAt(directory: string, { readOnly = false } = {}): Environment {
  const path = join(directory, "data.mdb");
  const before = statSync(path, { throwIfNoEntry: false });
  if (before === undefined)
    throw new BackendError(`database file (${path}) of the backend is missing; ${replacementRemedy}`);
  for (const name of [path, join(directory, "lock.mdb")]) {
    if (statSync(name, { throwIfNoEntry: false })?.isFile() === false)
      throw new BackendError(`${name} is not a file; ${replacementRemedy}`);
  }
  const problem = problemOfBackend(directory);
  // A running member reuses pages during the check of a reader. That member has checked the file itself.
  if (problem !== undefined && !(readOnly && statSync(path).mtimeMs !== before.mtimeMs))
    throw new DamagedBackend(problem);
  return openUnchecked(directory, { readOnly });
}

/** Creates an empty environment. The directory appears only when its file is complete. */
export function createAt(directory: string): Environment {
  const part = `${directory}.part`;
  rmSync(part, { recursive: true, force: true });
  mkdirSync(part, { mode: 0o700 });
  const environment = openUnchecked(part, { isNew: true });
  syncDirectory(part);
  renameSync(part, directory);
  return movedTo(environment, directory);
}

/** Returns the environment after its directory was renamed. */
export function movedTo(environment: Environment, directory: string): Environment {
  environment.records.movedTo(directory);
  return { ...environment, directory };
}

/**
 * Opens a file that this process has written or checked, or creates an empty one.
 *
 * @throws BackendError if LMDB cannot open it
 */
export function openUnchecked(directory: string, { readOnly = false, isNew = false } = {}): Environment {
  const encodings = { encoding: "binary", keyEncoding: "binary" } as const;
  let opened: RootDatabase<Bytes, Bytes> | undefined;
  try {
    allocateLockFile(join(directory, "lock.mdb"));
    const root = openEnvironment<Bytes, Bytes>({
      path: directory,
      readOnly,
      noSubdir: false,
      maxDbs: buckets.length + 1,
      overlappingSync: false,
      ...encodings,
    });
    opened = root;
    if (isNew) root.putSync(formatEntry.key, formatEntry.value);
    const records = new RecordReader(root, directory);
    const database = (name: Bucket): Database<Bytes, Bytes> => root.openDB<Bytes, Bytes>({ name, ...encodings });
    const databases = {
      alarm: database("alarm"),
      cluster: database("cluster"),
      key: database("key"),
      lease: database("lease"),
      members: database("members"),
      membersRemoved: database("membersRemoved"),
      meta: database("meta"),
      auth: database("auth"),
      authUsers: database("authUsers"),
      authRoles: database("authRoles"),
    };
    return { directory, root, databases, records, pooled: new Map(), views: 0, replaced: false, closed: false };
  } catch (error) {
    if (opened !== undefined) closeEnvironment({ root: opened });
    if (error instanceof BackendError) throw error;
    const cause = messageOf(error);
    const remedy = /no space left|quota exceeded/i.test(cause) ? "; free some disk space, then try again" : "";
    throw new BackendError(`cannot open the backend in ${directory}: ${cause}${remedy}`, { cause: error });
  }
}

/** The size that LMDB gives the file for its 126 readers. */
const lockFileBytes = 8_272;

/** LMDB would create a sparse file and map it. On a full disk, its first write there ends the process with SIGBUS. */
function allocateLockFile(path: string): void {
  try {
    // An append cannot overwrite the locks of a process that opens the same directory meanwhile.
    writeFileSync(path, new Uint8Array(lockFileBytes), { flag: "ax" });
  } catch (error) {
    // The file exists, or LMDB finds the same obstacle and may do without the file.
    if ((error as NodeJS.ErrnoException).syscall === "open") return;
    rmSync(path, { force: true });
    throw error;
  }
}

/** Returns the handle for scans with borrowed buffers. */
export function pooledDatabase({ root, pooled }: Environment, bucket: Bucket): PooledDatabase {
  let database = pooled.get(bucket);
  if (database === undefined) {
    database = openPooled(root, bucket);
    pooled.set(bucket, database);
  }
  return database;
}

/** Closes an environment. Everything that matters was committed before, so a failure has no consequence. */
export function closeEnvironment({ root }: Pick<Environment, "root">): void {
  root.close().catch(() => {});
}

/** Closes an environment without views and removes its files. */
export function discard(environment: Environment): void {
  environment.removal = removeContent(environment.directory, environment.root.close()).catch(reportFailedRemoval);
}

interface TreeStats {
  readonly pageSize: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
  readonly lastPageNumber: number;
}

export function sizeOf(environment: Environment): { readonly allocatedBytes: number; readonly usedBytes: number } {
  const root = environment.root.getStats() as TreeStats;
  // Two meta pages, then the pages of all trees.
  let pages = 2 + pagesOf(root);
  for (const bucket of buckets) pages += pagesOf(environment.databases[bucket].getStats() as TreeStats);
  const allocatedBytes = (root.lastPageNumber + 1) * root.pageSize;
  return { allocatedBytes, usedBytes: Math.min(pages * root.pageSize, allocatedBytes) };
}

export const pageBytesOf = ({ root }: Environment): number => (root.getStats() as TreeStats).pageSize;

const pagesOf = (stats: TreeStats): number => stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages;

export const lmdbRange = ({ from, to }: Range): { start: Bytes; end?: Bytes } =>
  to === undefined ? { start: from } : { start: from, end: to };

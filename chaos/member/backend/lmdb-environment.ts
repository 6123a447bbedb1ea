/*
 * Opens, measures and deletes one LMDB environment, which has a database for each bucket. backend.ts decides which
 * environment is the current backend.
 */

import { existsSync, mkdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { type Database, open as openEnvironment, type RootDatabase } from "lmdb";
import { type Bucket, buckets } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { syncDirectory } from "../disk/sync.ts";
import { BackendError } from "../start-error.ts";
import { openPooled, type PooledDatabase } from "./buffer-pool.ts";
import { problemOfBackend } from "./check.ts";

type Bytes = Uint8Array;
type Range = { readonly from: Bytes; readonly to: Bytes | undefined };

/** What an operator can do about a damaged or modified backend. */
export const backendRemedy =
  "restore the data directory from an exact copy, or remove this member from the cluster and add it again with an empty data directory";

/** One LMDB environment with a database for each bucket. */
export interface Environment {
  readonly directory: string;
  readonly root: RootDatabase<Bytes, Bytes>;
  readonly databases: { readonly [Name in Bucket]: Database<Bytes, Bytes> };
  /** Second handles for long scans with borrowed buffers; opened on first use. */
  readonly pooled: Map<Bucket, PooledDatabase>;
  /** Open views. A replaced environment is closed with its last view. */
  views: number;
  replaced: boolean;
  closed: boolean;
}

/** @throws BackendError if the file is missing or damaged, or LMDB cannot open it */
export function openAt(directory: string, create: boolean, { readOnly = false } = {}): Environment {
  if (create) mkdirSync(directory, { mode: 0o700 });
  else if (!existsSync(join(directory, "data.mdb"))) {
    throw new BackendError(
      `database file (${join(directory, "data.mdb")}) of the backend is missing; ${backendRemedy}`,
    );
  } else {
    const changedMs = (): number => statSync(join(directory, "data.mdb")).mtimeMs;
    const beforeMs = changedMs();
    const problem = problemOfBackend(directory);
    // A running member reuses pages during the check of a reader. That member has checked the file itself.
    if (problem !== undefined && !(readOnly && changedMs() !== beforeMs))
      throw new BackendError(`${problem}; ${backendRemedy}`);
  }
  const environment = openUnchecked(directory, { readOnly });
  if (create) syncDirectory(directory);
  return environment;
}

/**
 * Opens a file that this process has written or checked, or creates an empty one.
 *
 * @throws BackendError if LMDB cannot open it
 */
export function openUnchecked(directory: string, { readOnly = false } = {}): Environment {
  const encodings = { encoding: "binary", keyEncoding: "binary" } as const;
  try {
    const root = openEnvironment<Bytes, Bytes>({
      path: directory,
      readOnly,
      noSubdir: false,
      maxDbs: buckets.length + 1,
      overlappingSync: false,
      ...encodings,
    });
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
    return { directory, root, databases, pooled: new Map(), views: 0, replaced: false, closed: false };
  } catch (error) {
    const cause = messageOf(error);
    throw new BackendError(`cannot open the backend in ${directory}: ${cause}`);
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
export function closeEnvironment({ root }: Environment): void {
  root.close().catch(() => {});
}

/** Closes an environment without views and removes its files. */
export function discard(environment: Environment): void {
  closeEnvironment(environment);
  rmSync(environment.directory, { recursive: true, force: true });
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

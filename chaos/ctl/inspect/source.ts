/*
 * Opens the backend of a data directory or snapshot file for reading, whether Faultline or etcd wrote it.
 */
import { existsSync, readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { InvariantViolation, type installedAtName, openAppliedView } from "../../../core/index.ts";
import { BboltError } from "../../../core/wire/bbolt/reader.ts";
import { etcdBuckets } from "../../member/backend/etcd-backend.ts";
import { openAt } from "../../member/backend/lmdb-environment.ts";
import { LmdbBackend } from "../../member/backend.ts";
import { hasIdentity } from "../../member/bootstrap/identity.ts";
import { type Buckets, SnapshotError, SnapshotFile } from "../snapshot-file.ts";

export type Location =
  | { readonly kind: "snapshot"; readonly backend: string }
  | { readonly kind: "faultline" | "etcd"; readonly backend: string; readonly memberDirectory: string };

export interface Source extends Buckets {
  close(): void;
}

/**
 * @param path a snapshot file, a data directory, its directory `member`, or the backend in that
 * @throws SnapshotError
 */
export function locate(path: string): Location {
  const remedy = "give a snapshot file or the --data-dir of a member";
  const owner = ownerOfBackend(path);
  if (owner !== undefined) return locate(owner);
  if (!existsSync(path)) throw new SnapshotError(`${path} does not exist; ${remedy}`);
  if (!statSync(path).isDirectory()) return { kind: "snapshot", backend: path };
  const memberDirectory = readdirSync(path).includes("member") ? join(path, "member") : path;
  const snap = join(memberDirectory, "snap");
  const names = existsSync(snap) ? readdirSync(snap) : [];
  const newest = Math.max(...names.map((name) => Number(/^db-(\d+)$/.exec(name)?.[1] ?? 0)));
  if (newest > 0) return { kind: "faultline", backend: join(snap, `db-${newest}`), memberDirectory };
  if (names.includes("db")) return { kind: "etcd", backend: join(snap, "db"), memberDirectory };
  throw new SnapshotError(`${path} has no backend in member/snap; ${remedy}`);
}

/**
 * Returns the directory `member` if the path stands for the backend in it. etcd's guides name that backend
 * `member/snap/db`, which does not exist in a directory of Faultline.
 */
export function ownerOfBackend(path: string): string | undefined {
  const owner = /^(.*)\/snap\/db(?:-\d+(?:\/data\.mdb)?)?$/.exec(resolve(path))?.[1];
  return owner !== undefined && (hasIdentity(owner) || existsSync(join(owner, "wal"))) ? owner : undefined;
}

/** Runs `read` on the backend at that path. @throws SnapshotError, BackendError */
export function withSource<Result>(path: string, read: (source: Source) => Result): Result {
  const { kind, backend } = locate(path);
  let source: Source | undefined;
  try {
    source = kind === "faultline" ? openLmdb(backend) : openBbolt(backend);
    return read(source);
  } catch (error) {
    if (!(error instanceof InvariantViolation || error instanceof BboltError)) throw error;
    throw new SnapshotError(`${backend} is damaged or not a backend: ${error.message}; use another copy or member`);
  } finally {
    source?.close();
  }
}

/** LMDB keeps the view stable even while a member writes. */
export function openLmdb(directory: string): Source {
  const path = join(directory, "data.mdb");
  if (statSync(path).size === 0) throw new SnapshotError(`${path} is empty; use another copy or member`);
  const backend = new LmdbBackend(directory, 0, openAt(directory, { readOnly: true }));
  const sizeBytes = backend.size().allocatedBytes;
  const view = openAppliedView(backend);
  return {
    buckets: etcdBuckets.map(({ name }) => name),
    sizeBytes,
    scan(name, visit) {
      const bucket = etcdBuckets.find((each) => each.name === name)?.bucket;
      if (bucket !== undefined) view.scan(bucket, { from: new Uint8Array(1), to: undefined }, visit);
    },
    close() {
      view.close();
      backend.close();
    },
  };
}

function openBbolt(path: string): Source {
  const { mtimeMs } = statSync(path);
  const file = new SnapshotFile(path);
  const { database } = file;
  return {
    buckets: database.buckets,
    sizeBytes: database.sizeBytes,
    // etcd's `--bump-revision` stores a revision without a key.
    scan: (bucket, visit) =>
      database.scan(bucket, (key, value) => (bucket === "key" && value.length === 0) || visit(key, value)),
    close() {
      file.close();
      if (statSync(path).mtimeMs === mtimeMs) return;
      throw new SnapshotError(
        `${path} changed while it was read; stop etcd, or inspect a file of etcdctl snapshot save`,
      );
    },
  };
}

/** Returns a value of the bucket `meta` that starts with a number of 8 bytes; 0 if it is absent. */
export function metaNumber(
  source: Buckets,
  name: "consistent_index" | "term" | "scheduledCompactRev" | typeof installedAtName,
): number {
  let number = 0;
  source.scan("meta", (key, value) => {
    if (Buffer.from(key).toString() === name && value.length >= 8)
      number = Number(Buffer.from(value).readBigUInt64BE());
    return true;
  });
  return number;
}

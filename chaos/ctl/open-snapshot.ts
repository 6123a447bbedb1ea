/*
 * Opens what a user gives etcdutl as a snapshot. If no snapshot was saved, that is the backend of a data directory.
 */
import { statSync } from "node:fs";
import { locate, openLmdb, ownerOfBackend } from "./inspect/source.ts";
import { type Buckets, missingHashText, SnapshotError, SnapshotFile } from "./snapshot-file.ts";

export interface OpenSnapshot extends Pick<SnapshotFile, "checkHash" | "checkIntegrity" | "close"> {
  readonly database: Buckets;
}

/**
 * @param verb the word with which etcdutl begins its message about a missing file
 * @throws SnapshotError, BackendError
 */
export function openSnapshot(path: string, verb: "open" | "stat" = "stat"): OpenSnapshot {
  const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (!isDirectory && ownerOfBackend(path) === undefined) return new SnapshotFile(path, verb);
  const { kind, backend } = locate(path);
  if (kind !== "faultline") return new SnapshotFile(backend, verb);
  const database = openLmdb(backend);
  return {
    database,
    checkHash() {
      throw new SnapshotError(`${missingHashText}; a data directory has no hash`);
    },
    // Opening the backend has checked its pages.
    checkIntegrity() {},
    close: () => database.close(),
  };
}

/*
 * Finds the writes that only the log of a diverged member has. Its backend can lack the last of them, and the member never
 * starts again to apply them, so a restore from its directory does.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { decodeCommand, isWrite, type LoggedRequest, readLog } from "../../core/index.ts";
import { readIdentity } from "../member/bootstrap/identity.ts";
import { readSegments } from "../member/disk.ts";
import { type Location, metaNumber } from "./inspect/source.ts";
import { type Buckets, SnapshotError } from "./snapshot-file.ts";

/**
 * @returns the writes after the backend, acknowledged or not, without changes of members; none for any other source
 * @throws SnapshotError, BackendError
 */
export function divergedWritesOf(source: Location, backend: Buckets): readonly LoggedRequest[] {
  if (source.kind !== "faultline") return [];
  const identity = readIdentity(source.memberDirectory);
  if (identity === undefined || "problem" in identity || identity.history?.divergence === undefined) return [];
  const directory = join(source.memberDirectory, "wal");
  const segments = existsSync(directory) ? readSegments(directory) : [];
  if (segments.length === 0) {
    throw new SnapshotError(
      `${directory} contains no log, and the backend of a diverged member can lack its last writes; copy the directory "wal" of its --wal-dir there`,
    );
  }
  const log = readLog(segments);
  if (!log.ok) throw new SnapshotError(`${directory}: ${log.reason}`);
  const appliedIndex = metaNumber(backend, "consistent_index");
  return [...log.entries]
    .filter((entry) => entry.index > appliedIndex && entry.kind === "command" && isWrite(entry))
    .map(({ data }) => decodeCommand(data));
}

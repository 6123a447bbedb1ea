/*
 * Finds the writes that only the log of a data directory has. The backend of a member that was killed or has diverged can
 * lack the last of them. A diverged member never starts again to apply them, so a restore from its directory does.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { decodeCommand, isWrite, type LoggedRequest, readLog } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { readIdentity } from "../member/bootstrap/identity.ts";
import { readSegments } from "../member/disk.ts";
import { type Location, metaNumber } from "./inspect/source.ts";
import { type Buckets, SnapshotError } from "./snapshot-file.ts";

export interface LoggedWrites {
  /** The writes to apply after the backend, acknowledged or not, without changes of members. */
  readonly logged: readonly LoggedRequest[];
  /** Which writes are left out, and the remedy. */
  readonly warning?: string;
}

/**
 * @param isRequested the operator has asked for these writes. A recorded divergence counts as that request
 * @throws SnapshotError, BackendError
 */
export function loggedWritesOf(source: Location, backend: Buckets, isRequested: boolean): LoggedWrites {
  if (source.kind !== "faultline") {
    if (!isRequested) return { logged: [] };
    throw new SnapshotError(
      `--apply-log needs the data directory of a Faultline member, and ${source.backend} is not one`,
    );
  }
  const identity = readIdentity(source.memberDirectory);
  const hasDiverged = identity !== undefined && !("problem" in identity) && identity.history?.divergence !== undefined;
  const directory = join(source.memberDirectory, "wal");
  if (isRequested || hasDiverged) return { logged: writesAfter(backend, directory) };
  // Without the request, the restore must not depend on the log.
  try {
    const { length } = writesAfter(backend, directory);
    if (length === 0) return { logged: [] };
    const warning = `the last ${length === 1 ? "write is" : `${length} writes are`} only in the log ${directory}; to include the log, repeat the restore into an empty directory with --apply-log`;
    return { logged: [], warning };
  } catch (error) {
    return { logged: [], warning: `${messageOf(error)}; --apply-log restores the writes that only the log has` };
  }
}

function writesAfter(backend: Buckets, directory: string): readonly LoggedRequest[] {
  const segments = existsSync(directory) ? readSegments(directory) : [];
  if (segments.length === 0) {
    throw new SnapshotError(
      `${directory} contains no log, and the backend of a member can lack its last writes; copy the directory "wal" of its --wal-dir there`,
    );
  }
  const log = readLog(segments);
  if (!log.ok) throw new SnapshotError(`${directory}: ${log.reason}`);
  const appliedIndex = metaNumber(backend, "consistent_index");
  return [...log.entries]
    .filter((entry) => entry.index > appliedIndex && entry.kind === "command" && isWrite(entry))
    .map(({ data }) => decodeCommand(data));
}

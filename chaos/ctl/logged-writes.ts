/*
 * Finds the writes that only the log of a data directory has. The backend of a member that was killed or has diverged can
 * lack the last of them, although they were acknowledged. The stored commit index is not synced, so it cannot tell them
 * from those that were never committed, and all are included.
 */
import { decodeCommand, isWrite, type LoggedRequest } from "../../core/index.ts";
import { readSegments } from "../member/disk.ts";
import { logIn } from "./inspect/log.ts";
import type { Location } from "./inspect/source.ts";
import { entriesAfter } from "./matching-log.ts";
import { type Buckets, SnapshotError } from "./snapshot-file.ts";
import { readStockLog, type StockEntry } from "./stock/log.ts";
import { readStockState } from "./stock/state.ts";
import { requireNoV2Keys } from "./stock/v2-keys.ts";

export interface LogFlags {
  /** Undefined: applies the log if the source is a data directory. */
  readonly applyLog?: boolean;
  readonly sourceWalDir?: string;
  readonly dropV2Keys?: boolean;
}

/** The log cannot be used, so the restore would lose writes unless the user gives them up. */
const unusable = (problem: string): SnapshotError =>
  new SnapshotError(
    `${problem}. The backend alone can lack acknowledged writes; to restore it without them, give --apply-log=false`,
  );

/**
 * @returns the writes to apply after the backend, without changes of members
 * @throws SnapshotError, BackendError
 */
export function loggedWritesOf(source: Location, backend: Buckets, flags: LogFlags): readonly LoggedRequest[] {
  if (source.kind === "snapshot") {
    if (!(flags.applyLog ?? flags.sourceWalDir !== undefined)) return [];
    throw new SnapshotError(`--apply-log and --source-wal-dir need a data directory, and ${source.backend} is not one`);
  }
  const member = source.memberDirectory;
  const home = flags.sourceWalDir ?? member;
  const wal = logIn(home);
  if (flags.applyLog === false) {
    if (source.kind !== "faultline") requireNoV2Keys(member, readableEntries(wal), flags);
    return [];
  }
  if (wal === undefined) throw unusable(`${home} contains no log; give the member's --wal-dir as --source-wal-dir`);
  if (source.kind === "faultline") return writesAfter(backend, { member, wal });
  const { logged, entries } = stockStateOf(backend, { member, wal });
  requireNoV2Keys(member, entries, flags);
  return logged;
}

interface Directories {
  readonly member: string;
  readonly wal: string;
}

function stockStateOf(backend: Buckets, directories: Directories): ReturnType<typeof readStockState> {
  try {
    return readStockState(backend, directories);
  } catch (error) {
    throw error instanceof SnapshotError ? unusable(error.message) : error;
  }
}

/** The entries of etcd's log before any damage. The user has given up the others. */
function readableEntries(wal: string | undefined): readonly StockEntry[] {
  const entries: StockEntry[] = [];
  try {
    if (wal !== undefined) readStockLog(wal, entries);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
  }
  return entries;
}

function writesAfter(backend: Buckets, { member, wal }: Directories): readonly LoggedRequest[] {
  const entries = entriesAfter(backend, { memberDirectory: member, segments: readSegments(wal) });
  if ("problem" in entries) throw unusable(`${wal}: ${entries.problem}`);
  return [...entries]
    .filter((entry) => entry.kind === "command" && isWrite(entry))
    .map(({ data }) => decodeCommand(data));
}

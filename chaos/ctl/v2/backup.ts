/*
 * The command backup of API v2: copies the data directory of a running or stopped member, for a later start with
 * --force-new-cluster. It copies the backend first, so that the copy of the log reaches at least as far.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { closeEnvironment, openAt } from "../../member/backend/lmdb-environment.ts";
import { identityPathOf } from "../../member/bootstrap/identity.ts";
import { replaceFile } from "../../member/disk/replace-file.ts";
import { syncDirectory, syncFile } from "../../member/disk/sync.ts";
import { readSegments } from "../../member/disk.ts";
import { BackendError } from "../../member/start-error.ts";
import { findLog } from "../inspect/log.ts";
import { locate, withSource } from "../inspect/source.ts";
import { entriesAfter } from "../matching-log.ts";
import { SnapshotError } from "../snapshot-file.ts";
import { type Move, requireOutside, stageMember } from "../staging.ts";
import { v2Error, v2Exit } from "./client.ts";

export interface BackupFlags {
  readonly dataDir: string;
  readonly backupDir: string;
  readonly walDir?: string;
  readonly backupWalDir?: string;
}

/** @throws CtlError */
export async function backup(flags: BackupFlags): Promise<void> {
  try {
    await copyMember(flags);
  } catch (error) {
    const isExpected =
      error instanceof SnapshotError ||
      error instanceof BackendError ||
      error instanceof UsageError ||
      (error instanceof Error && "syscall" in error);
    throw isExpected ? v2Error(error.message, v2Exit.badArguments) : error;
  }
  const wal = flags.backupWalDir === undefined ? "" : ` --wal-dir ${flags.backupWalDir}`;
  process.stderr.write(
    `To restore this backup, start the member with --data-dir ${flags.backupDir}${wal} --force-new-cluster\n`,
  );
}

/** The directory `member` appears only when the copy is complete. */
async function copyMember({ dataDir, backupDir, walDir, backupWalDir }: BackupFlags): Promise<void> {
  const location = locate(dataDir);
  if (location.kind !== "faultline") {
    throw new SnapshotError(
      `${dataDir} is not a data directory of Faultline; use: etcdctl snapshot save ${backupDir}.db`,
    );
  }
  const log = findLog(walDir ?? location.memberDirectory);
  const target = join(backupDir, "member");
  if (existsSync(target)) throw new SnapshotError(`${target} exists already; give a new directory for each backup`);
  requireOutside([backupDir, backupWalDir], [location.memberDirectory, log]);
  await stageMember({ operation: "backup", dataDirectory: backupDir, walHome: backupWalDir }, async (staged) => {
    const { memberDirectory, walDirectory } = staged;
    // LMDB copies pages without looking at their records. A read checks each one.
    withSource(location.memberDirectory, (source) => {
      for (const bucket of source.buckets) source.scan(bucket, () => true);
    });
    await copyBackend({ from: location.backend, to: join(memberDirectory, "snap", "db-1") });
    syncDirectory(join(memberDirectory, "snap"));
    replaceFile(identityPathOf(memberDirectory), readFileSync(identityPathOf(location.memberDirectory), "utf8"));
    copyLog({ from: log, to: walDirectory }, memberDirectory);
    staged.complete();
  });
}

async function copyBackend({ from, to }: Move): Promise<void> {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  const environment = openAt(from, { readOnly: true });
  try {
    await environment.root.backup(to, true);
  } catch (error) {
    throw new BackendError(`cannot copy ${from} to ${to}: ${messageOf(error)}`);
  } finally {
    closeEnvironment(environment);
  }
  syncFile(join(to, "data.mdb"));
  syncDirectory(to);
}

/** @param memberDirectory has the copy of the backend */
function copyLog({ from, to }: Move, memberDirectory: string): void {
  const segments = readSegments(from);
  const entries = withSource(memberDirectory, (backend) => entriesAfter(backend, { memberDirectory, segments }));
  if ("problem" in entries) {
    throw new SnapshotError(
      `cannot copy the log in ${from}: ${entries.problem}. If the member runs, try again, or use etcdctl snapshot save`,
    );
  }
  for (const { name, bytes } of segments) writeFileSync(join(to, name), bytes, { mode: 0o600, flush: true });
  syncDirectory(to);
}

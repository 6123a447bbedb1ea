/*
 * `faultline etcdutl`: works on files while no server runs. It shows and restores snapshot files of Faultline and etcd,
 * and defragments data directories of Faultline. Flags, texts and exit codes are etcdutl's.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Command, Option } from "commander";
import { hexOf, InvariantViolation } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { BboltError } from "../../core/wire/bbolt/reader.ts";
import { newCommand, wholeNumber } from "../../reports/host/command.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { isWithin } from "../../reports/host/output.ts";
import { sizeText } from "../client/size-text.ts";
import { defragment } from "../member/backend/defragment.ts";
import { openBackend } from "../member/backend.ts";
import { walDirectoryOf } from "../member/bootstrap/data-directory.ts";
import { bootstrapMembers } from "../member/bootstrap/identity.ts";
import { type DirectoryLock, tryLock } from "../member/bootstrap/lock.ts";
import { stagingNames } from "../member/bootstrap/unfinished-directory.ts";
import { readFlags } from "../member/flags/flags.ts";
import { openLog } from "../member/log/log.ts";
import { BackendError } from "../member/start-error.ts";
import { addCompletionVerb } from "./completion.ts";
import { addVersionVerb, runTool, switchOf } from "./etcdctl/arguments.ts";
import { timeMs } from "./etcdctl/global-flags.ts";
import { printAs, tableText } from "./etcdctl/print.ts";
import { CtlError, ctlExit } from "./failure.ts";
import { locate } from "./inspect/source.ts";
import { addInspectVerbs } from "./inspect/verbs.ts";
import { type LogFlags, loggedWritesOf } from "./logged-writes.ts";
import { openSnapshot } from "./open-snapshot.ts";
import { ProtoError } from "./proto-fields.ts";
import { restore } from "./restore.ts";
import { SnapshotError } from "./snapshot-file.ts";
import { hashKvOf, type SnapshotStatus, statusOf } from "./snapshot-status.ts";
import { copyOwner, requireOutside } from "./staging.ts";
import type { ConvertFlags } from "./stock/convert.ts";

const formats = ["simple", "json", "fields", "table"] as const;
type Format = (typeof formats)[number];

/**
 * @param argv the arguments after `etcdutl`
 * @returns etcdutl's exit code
 */
export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline etcdutl");
  program
    .description("work on snapshot files and data directories while no member uses them")
    .option("-w, --write-out <format>", `output format: ${formats.join(", ")}`, formatOf, "simple")
    .addOption(
      new Option("--timeout <duration>", "time to wait for a member to release its data directory; 0: no limit")
        .default(10_000, "10s")
        .argParser(timeMs),
    )
    .addHelpText(
      "after",
      "\nExamples:\n  faultline etcdutl snapshot status backup.db -w json\n  faultline etcdutl snapshot restore backup.db --data-dir m1.etcd\n",
    );
  const format = (): Format => program.opts<{ writeOut: Format }>().writeOut;
  const snapshot = program.command("snapshot").description("show and restore snapshot files");
  addStatus(snapshot, format);
  addRestore(snapshot);
  addConvert(program);
  program
    .command("defrag")
    .description("rewrite the backend of a data directory without unused space")
    .requiredOption("--data-dir <directory>", "data directory of a stopped member")
    .action(({ dataDir }: { readonly dataDir: string }) =>
      defragmentOffline(dataDir, program.opts<{ timeout: number }>().timeout),
    );
  program
    .command("hashkv")
    .description("print the hash of the keys in a snapshot file, comparable with etcdctl endpoint hashkv")
    .argument("<filename>")
    .option(
      "--rev <revision>",
      "hash the keys up to this revision; 0: all revisions",
      wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
      0,
    )
    .action((path: string, { rev }: { readonly rev: number }) => printHash(path, rev, format()));
  program
    .command("migrate")
    .description("check the storage version of a data directory; 3.6 and 3.7 need no migration")
    .requiredOption("--data-dir <directory>", "data directory of a stopped member")
    .requiredOption("--target-version <version>", "major and minor version, for example 3.6")
    .option("--force", "accepted for compatibility; has no effect")
    .action(({ dataDir, targetVersion }: { readonly dataDir: string; readonly targetVersion: string }) =>
      migrate(dataDir, targetVersion),
    );
  addVersionVerb(program, "etcdutl");
  addInspectVerbs(program);
  addCompletionVerb(program, "etcdutl");
  return runTool(program, argv, () => 0).catch(reportExpected);
}

/** Prints an error that the user can fix as one line, and returns the exit code. Other errors are bugs and are thrown. */
function reportExpected(error: unknown): number {
  const expected =
    error instanceof SnapshotError ||
    error instanceof BboltError ||
    error instanceof ProtoError ||
    error instanceof BackendError ||
    error instanceof UsageError ||
    (error instanceof Error && "syscall" in error);
  if (!expected && !(error instanceof InvariantViolation)) throw error;
  const text = expected ? error.message : `the snapshot has invalid content: ${error.message}`;
  process.stderr.write(`Error: ${text}\n`);
  return ctlExit.error;
}

function printHash(path: string, revision: number, format: Format): void {
  const file = openSnapshot(path);
  try {
    const { hash, hashRevision, compactRevision } = hashKvOf(file.database, revision);
    const row = [String(hash), String(hashRevision), String(compactRevision)];
    printAs(format, {
      simple: () => `${row.join(", ")}\n`,
      json: () => `${JSON.stringify({ hash, hashRevision, compactRevision })}\n`,
      fields: () => `"Hash" : ${hash}\n"Hash revision" : ${hashRevision}\n"Compact revision" : ${compactRevision}\n`,
      table: () => tableText(["HASH", "HASH REVISION", "COMPACT REVISION"], [row]),
    });
  } finally {
    file.close();
  }
}

function migrate(directory: string, target: string): void {
  if (!/^\d+\.\d+$/.test(target))
    throw new SnapshotError(`wrong target version format, expected "X.Y", got "${target}"`);
  if (!existsSync(join(directory, "member")))
    throw new SnapshotError(`there is no member in ${directory}; --data-dir must name a member's data directory`);
  if (target !== "3.6" && target !== "3.7") {
    throw new SnapshotError(
      `${directory} cannot be migrated to storage version ${target}: only 3.6 and 3.7 are supported; save a snapshot and restore it with etcdutl of that release`,
    );
  }
  process.stderr.write(`storage version up-to-date: ${target}.0\n`);
}

// ---- snapshot status -----------------------------------------------------------------------------------------

function addStatus(snapshot: Command, format: () => Format): void {
  snapshot
    .command("status")
    .description("check a snapshot file, then print its hash, revision, number of keys, size and storage version")
    .argument("<filename>")
    .action((path: string) => {
      const file = openSnapshot(path);
      try {
        file.checkIntegrity();
        printStatus(statusOf(file.database), format());
      } finally {
        file.close();
      }
    });
}

function printStatus(status: SnapshotStatus, format: Format): void {
  const { hash, revision, totalKey, totalSize, version } = status;
  const row = [hash.toString(16), String(revision), String(totalKey), sizeText(totalSize), version];
  printAs(format, {
    simple: () => `${row.join(", ")}\n`,
    json: () => `${JSON.stringify(status)}\n`,
    fields: () =>
      `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKey}\n"Size" : ${totalSize}\n"Version" : ${version}\n`,
    table: () => tableText(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"], [row]),
  });
}

function formatOf(text: string): Format {
  const found = formats.find((format) => format === text);
  if (found === undefined) {
    throw new CtlError(`unsupported output format "${text}"; it is one of ${formats.join(", ")}`, ctlExit.badFeature);
  }
  return found;
}

// ---- snapshot restore ----------------------------------------------------------------------------------------

interface RestoreFlags extends LogFlags {
  readonly dataDir?: string;
  readonly walDir?: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: string;
  readonly skipHashCheck?: boolean;
  readonly bumpRevision: number;
  readonly markCompacted?: boolean;
}

const dropV2KeysOption = (): Option =>
  new Option("--drop-v2-keys", "leave out the keys of API v2 in the data directory of a stock etcd");

function addRestore(snapshot: Command): void {
  snapshot
    .command("restore")
    .description(
      "create the data directory of one member of a new cluster; run it for each member with the same --initial-cluster",
    )
    .argument("<filename>")
    .option("--data-dir <directory>", "new data directory (default: <name>.etcd)")
    .option("--wal-dir <directory>", "separate directory for the log; start the member with the same flag")
    .option("--name <name>", "name of the member", "default")
    .option("--initial-cluster <list>", "all members of the new cluster", "default=http://localhost:2380")
    .option("--initial-cluster-token <token>", "token of the new cluster", "etcd-cluster")
    .option("--initial-advertise-peer-urls <urls>", "peer URLs of this member", "http://localhost:2380")
    .option("--skip-hash-check", "accept a source without a hash: a data directory, or a copy of a db file")
    .option(
      "--apply-log <bool>",
      "include the writes that only the log of a data directory has; false loses them (default: true)",
      (text) => switchOf("--apply-log", text),
    )
    .option("--source-wal-dir <directory>", "the --wal-dir of the member whose data directory is restored")
    .addOption(dropV2KeysOption())
    .option("--bump-revision <n>", "increase the revision by this number", wholeNumber({ min: 0, max: 2 ** 52 }), 0)
    .option("--mark-compacted", "mark all revisions up to the new one as compacted; requires --bump-revision")
    .option("--initial-memory-map-size <bytes>", "accepted for compatibility; has no effect")
    .action(restoreFile);
}

async function restoreFile(path: string, flags: RestoreFlags): Promise<void> {
  const { bumpRevision: bump, markCompacted = false } = flags;
  if (bump > 0 && !markCompacted) throw new SnapshotError("--mark-compacted required if --revision-bump > 0");
  if (bump === 0 && markCompacted) throw new SnapshotError("--mark-compacted is used without --revision-bump");
  const dataDirectory = flags.dataDir ?? `${flags.name}.etcd`;
  const read = readFlags(
    [
      `--name=${flags.name}`,
      `--data-dir=${dataDirectory}`,
      `--wal-dir=${flags.walDir ?? ""}`,
      `--initial-cluster=${flags.initialCluster}`,
      `--initial-cluster-token=${flags.initialClusterToken}`,
      `--initial-advertise-peer-urls=${flags.initialAdvertisePeerUrls}`,
    ],
    {},
    [],
  );
  if (read.kind !== "start") throw new SnapshotError(read.kind === "refuse" ? read.error : read.stderr.trim());
  const log = openLog({ level: "info", outputs: ["stderr"] });
  const walDirectory = walDirectoryOf(join(dataDirectory, "member"), read.flags.walHome);
  const fields = { path, "wal-dir": walDirectory, "data-dir": dataDirectory };
  log.info("restoring snapshot", fields);
  const file = openSnapshot(path, "open");
  try {
    const source = locate(path);
    if (source.kind !== "snapshot") {
      const sources = [source.memberDirectory, ...(flags.sourceWalDir === undefined ? [] : [flags.sourceWalDir])];
      requireOutside([dataDirectory, read.flags.walHome], sources);
    }
    if (isWithin(path, join(dataDirectory, stagingNames.restore)))
      throw new SnapshotError(`${path} is a part of an interrupted restore; give the snapshot file`);
    if (flags.skipHashCheck !== true) file.checkHash();
    const logged = loggedWritesOf(source, file.database, flags);
    await restore(file.database, { flags: read.flags, bumpRevisions: bump === 0 ? undefined : bump, logged });
  } finally {
    file.close();
  }
  const { initialCluster, clusterToken } = read.flags;
  for (const { memberId, peerUrls } of "problem" in initialCluster
    ? []
    : bootstrapMembers(initialCluster, clusterToken)) {
    log.info("added member", { "added-peer-id": hexOf(memberId), "added-peer-peer-urls": peerUrls });
  }
  log.info("restored snapshot", fields);
}

function addConvert(program: Command): void {
  program
    .command("convert")
    .description("convert the data directory of a stopped stock etcd for Faultline; etcd's files are kept")
    .requiredOption("--data-dir <directory>", "data directory of etcd")
    .option("--wal-dir <directory>", "separate directory of its log")
    .option("--name <name>", "name of the member (default: the one that wrote the directory)")
    .option("--initial-cluster <list>", "all members of the converted cluster (default: etcd's voters)")
    .option("--dry-run", "print the result, to compare the members, and leave the directory to etcd")
    .addOption(dropV2KeysOption())
    .action(async (flags: ConvertFlags) => {
      const { convert } = await import("./stock/convert.ts");
      process.stdout.write(await convert(flags));
    });
}

// ---- defrag --------------------------------------------------------------------------------------------------

async function defragmentOffline(dataDirectory: string, timeoutMs: number): Promise<void> {
  const memberDirectory = join(dataDirectory, "member");
  if (!existsSync(join(memberDirectory, "snap"))) {
    throw new SnapshotError(`${dataDirectory} is not a member's data directory`);
  }
  // Opening any other directory would create an empty backend beside its files.
  if (locate(dataDirectory).kind !== "faultline")
    throw new SnapshotError(`${dataDirectory} is the data directory of a stock etcd; use etcd's own etcdutl`);
  const lock = await waitForLock(dataDirectory, timeoutMs);
  try {
    const { backend } = openBackend(join(memberDirectory, "snap"));
    try {
      const beganMs = performance.now();
      const before = backend.size().allocatedBytes;
      await defragment(backend);
      copyOwner({ from: memberDirectory, to: backend.directory });
      openLog({ level: "info", outputs: ["stderr"] }).info("finished defragmenting directory", {
        path: dataDirectory,
        "current-db-size-bytes-diff": backend.size().allocatedBytes - before,
        "current-db-size-bytes": backend.size().allocatedBytes,
        took: `${(performance.now() - beganMs).toFixed(3)}ms`,
      });
    } finally {
      backend.close();
    }
  } finally {
    lock.release();
  }
}

/** @param timeoutMs 0: no limit */
async function waitForLock(dataDirectory: string, timeoutMs: number): Promise<DirectoryLock> {
  const startedMs = performance.now();
  for (;;) {
    const lock = await tryLock(join(dataDirectory, "member")).catch((error: unknown) => {
      throw new SnapshotError(messageOf(error));
    });
    if (lock !== undefined) return lock;
    if (timeoutMs > 0 && performance.now() - startedMs >= timeoutMs) {
      const text = `failed to open database: timeout; a running member uses ${dataDirectory}; stop it first`;
      throw new CtlError(text, ctlExit.badConnection);
    }
    await sleep(50);
  }
}

/*
 * `etcdutl convert`: turns the data directory of a stopped stock etcd into one of Faultline, in place. It restores
 * etcd's backend like a snapshot, and applies the entries of etcd's log that the backend lacks.
 *
 * Each member of a cluster is converted by itself. Only members with equal content accept each other (restore.ts). A
 * quorum of them has every acknowledged write, because each such write is in the log of one of them.
 *
 * The revision does not tell which member is ahead. A leader that was cut off appends requests that are never committed,
 * and can end with the highest revision although it lacks acknowledged writes. Only term and index order the logs.
 */

import { existsSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import { hasIdentity } from "../../member/bootstrap/identity.ts";
import { tryLockFile } from "../../member/bootstrap/lock.ts";
import { originalName, stockBackendOf } from "../../member/bootstrap/stock-directory.ts";
import { stagingNames } from "../../member/bootstrap/unfinished-directory.ts";
import { type MemberFlags, readFlags } from "../../member/flags/flags.ts";
import { writeRestored } from "../restore.ts";
import { SnapshotError, SnapshotFile } from "../snapshot-file.ts";
import { movedPath, stageMember } from "../staging.ts";
import { readStockState, type StockState } from "./state.ts";
import { requireNoV2Keys } from "./v2-keys.ts";

export interface ConvertFlags {
  readonly dataDir: string;
  readonly walDir?: string;
  readonly name?: string;
  readonly initialCluster?: string;
  readonly dryRun?: boolean;
  readonly dropV2Keys?: boolean;
}

const advice = [
  "All members must print the same revision, hash and members. If they differ, start etcd on its files again, wait until it is healthy, stop it, and convert again.",
  "If etcd cannot run, compare a majority of the voters. Take the one whose last log entry has the highest term, and within that term the highest index. Convert a copy of its files on each machine, with --name.",
  "Never choose by revision: a leader that was cut off can have the highest one and still lack acknowledged writes.",
];

/**
 * Never changes a file of etcd. It can be repeated after an interruption.
 *
 * @returns the text for the user
 * @throws SnapshotError, BboltError, and errors of the file system
 */
export async function convert(flags: ConvertFlags): Promise<string> {
  const source = sourceOf(flags);
  if (flags.dryRun === true && basename(source) === originalName) {
    throw new SnapshotError(`the conversion of ${flags.dataDir} was interrupted; complete it without --dry-run`);
  }
  const lock = await tryLockFile(stockBackendOf(source));
  if (lock === undefined) throw new SnapshotError(`a running etcd uses ${flags.dataDir}; stop it first`);
  const file = new SnapshotFile(stockBackendOf(source));
  try {
    file.checkIntegrity();
    const state = readStockState(file.database, { member: source, wal: stockLogOf(flags, source) });
    requireNoV2Keys(source, state.entries, flags);
    const cluster = flags.initialCluster ?? state.initialCluster;
    const member = memberFlagsOf(flags, state, cluster);
    const walHome = flags.dryRun === true ? undefined : flags.walDir;
    const content = await stageMember(
      { operation: "convert", dataDirectory: flags.dataDir, walHome },
      async (staged) => {
        const options = { flags: member, bumpRevisions: undefined, logged: state.logged };
        const restored = await writeRestored(file.database, options, staged);
        if (flags.dryRun === true) return restored;
        const original = join(flags.dataDir, originalName);
        renameSync(source, original);
        staged.complete(original);
        return restored;
      },
    );
    const files = flags.dryRun === true ? join(flags.dataDir, "member") : join(flags.dataDir, originalName);
    return [
      `${flags.dryRun === true ? "Would convert" : "Converted"} member ${member.name}: ${content}`,
      `Last log entry: term ${state.last.term}, index ${state.last.index}`,
      `Members: ${cluster}`,
      ...(flags.initialCluster === undefined ? state.remarks : []),
      ...advice,
      `Learners are not converted. etcd's files are in ${files}.\n`,
    ].join("\n");
  } finally {
    file.close();
    lock.release();
  }
}

/** Returns etcd's member directory, which an interrupted conversion may have renamed already. */
function sourceOf({ dataDir }: ConvertFlags): string {
  const [member, original] = [join(dataDir, "member"), join(dataDir, originalName)];
  if (hasIdentity(member)) throw new SnapshotError(`${dataDir} is a data directory of Faultline already`);
  if (existsSync(join(dataDir, stagingNames.convert)) && existsSync(original) && !existsSync(member)) return original;
  if (!existsSync(stockBackendOf(member))) {
    throw new SnapshotError(`${stockBackendOf(member)} does not exist; give the --data-dir of a stock etcd`);
  }
  if (existsSync(original)) throw new SnapshotError(`${original} exists from an earlier conversion; move it away`);
  return member;
}

/** A `--wal-dir` inside etcd's member directory moves with it. */
function stockLogOf({ dataDir, walDir }: ConvertFlags, source: string): string {
  if (walDir === undefined) return join(source, "wal");
  return movedPath(walDir, { from: join(dataDir, "member"), to: source }) ?? walDir;
}

function memberFlagsOf(flags: ConvertFlags, state: StockState, cluster: string): MemberFlags {
  const name = flags.name ?? state.name;
  if (cluster === "") {
    throw new SnapshotError(
      `${flags.dataDir} does not say who the voters are: its last .snap file is missing, or no voter has started; give --name and --initial-cluster`,
    );
  }
  const urls = cluster
    .split(",")
    .flatMap((entry) => (entry.startsWith(`${name}=`) ? [entry.slice(name.length + 1)] : []));
  if (urls.length === 0) {
    throw new SnapshotError(
      `member "${name}" is not among the voters "${cluster}"; give --name and --initial-cluster, or add it to the converted cluster as a new member`,
    );
  }
  const identity = [
    `--name=${name}`,
    `--initial-cluster=${cluster}`,
    `--initial-advertise-peer-urls=${urls.join(",")}`,
  ];
  const read = readFlags([...identity, `--data-dir=${flags.dataDir}`], {}, []);
  if (read.kind !== "start") throw new SnapshotError(read.kind === "refuse" ? read.error : read.stderr.trim());
  return read.flags;
}

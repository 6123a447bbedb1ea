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
import {
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { hasIdentity } from "../../member/bootstrap/identity.ts";
import { tryLockFile } from "../../member/bootstrap/lock.ts";
import { originalName, stagingName, stockBackendOf } from "../../member/bootstrap/stock-directory.ts";
import { syncDirectory } from "../../member/disk/sync.ts";
import { type MemberFlags, readFlags } from "../../member/flags/flags.ts";
import { restore } from "../restore.ts";
import { SnapshotError, SnapshotFile } from "../snapshot-file.ts";
import { readStockState, type StockState } from "./state.ts";

export interface ConvertFlags {
  readonly dataDir: string;
  readonly walDir?: string;
  readonly name?: string;
  readonly initialCluster?: string;
  readonly dryRun?: boolean;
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
    const state = readStockState(file.database, { member: source, wal: flags.walDir ?? join(source, "wal") });
    const cluster = flags.initialCluster ?? state.initialCluster;
    const member = memberFlagsOf(flags, state, cluster);
    rmSync(join(member.dataDirectory, "member"), { recursive: true, force: true });
    const content = await restore(file.database, { flags: member, bumpRevisions: undefined, logged: state.logged });
    if (flags.dryRun === true) rmSync(member.dataDirectory, { recursive: true });
    else putInPlace(flags, source);
    const files = flags.dryRun === true ? join(flags.dataDir, "member") : join(flags.dataDir, originalName);
    return [
      `${flags.dryRun === true ? "Would convert" : "Converted"} member ${member.name}: ${content}`,
      `Last log entry: term ${state.last.term}, index ${state.last.index}`,
      `Members: ${cluster}`,
      ...(flags.initialCluster === undefined ? state.remarks : []),
      ...advice,
      `Learners and keys of API v2 are not converted. etcd's files are in ${files}.\n`,
    ].join("\n");
  } finally {
    file.close();
    lock.release();
  }
}

/** Returns etcd's member directory, which an interrupted conversion may have renamed already. */
function sourceOf({ dataDir, walDir }: ConvertFlags): string {
  const [member, original] = [join(dataDir, "member"), join(dataDir, originalName)];
  if (hasIdentity(member)) throw new SnapshotError(`${dataDir} is a data directory of Faultline already`);
  if (existsSync(join(dataDir, stagingName)) && existsSync(original) && !existsSync(member)) return original;
  if (!existsSync(stockBackendOf(member))) {
    throw new SnapshotError(`${stockBackendOf(member)} does not exist; give the --data-dir of a stock etcd`);
  }
  const earlier = [original, ...(walDir === undefined ? [] : [join(walDir, "wal")])].find(existsSync);
  if (earlier !== undefined) throw new SnapshotError(`${earlier} exists from an earlier conversion; move it away`);
  return member;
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
  const read = readFlags([...identity, `--data-dir=${join(flags.dataDir, stagingName)}`], {}, []);
  if (read.kind !== "start") throw new SnapshotError(read.kind === "refuse" ? read.error : read.stderr.trim());
  return read.flags;
}

/** The last rename completes the conversion. Before it, a member refuses to start, because the staging directory exists. */
function putInPlace({ dataDir, walDir }: ConvertFlags, source: string): void {
  const staging = join(dataDir, stagingName);
  const [converted, original] = [join(staging, "member"), join(dataDir, originalName)];
  renameSync(source, original);
  if (walDir !== undefined) {
    moveFiles({ from: join(converted, "wal"), to: join(walDir, "wal") });
    copyOwner({ from: original, to: join(walDir, "wal") });
  }
  copyOwner({ from: original, to: converted });
  renameSync(converted, join(dataDir, "member"));
  syncDirectory(dataDir);
  rmSync(staging, { recursive: true });
}

/** Moves a directory durably, also to another disk. */
function moveFiles({ from, to }: { readonly from: string; readonly to: string }): void {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(from))
    writeFileSync(join(to, name), readFileSync(join(from, name)), { mode: 0o600, flush: true });
  for (const directory of [to, dirname(to)]) syncDirectory(directory);
  rmSync(from, { recursive: true });
}

/** An operator converts as root, and the service runs as the owner of etcd's files. */
function copyOwner({ from, to }: { readonly from: string; readonly to: string }): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(from);
  for (const path of [...readdirSync(to, { recursive: true, encoding: "utf8" }), "."])
    lchownSync(join(to, path), uid, gid);
}

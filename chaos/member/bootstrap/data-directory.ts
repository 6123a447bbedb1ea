/*
 * Opens the data directory of a member: locks it, checks that it belongs to this member, and finds its parts.
 *
 *     <data-dir>/            0700
 *       member/
 *         reserve            disk space reserved for the log
 *         lock               held by the process that uses the directory
 *         identity.json      ids and history record of the member; written last, so that a failed first start leaves no member
 *         original.json      tells this directory from its copies
 *         wal/               segments of the log
 *         wal-damaged/       damaged segments, kept for inspection; never read
 *         snap/db-N/         the backend
 *         snap/db-N.damaged/ a damaged backend, kept for inspection; never read
 *
 *     <wal-dir>/             0700; if given, contains reserve, lock, original.json, wal/ and wal-damaged/ instead
 *
 * Nothing in an existing directory is changed before it is known to belong to this member.
 */

import { randomUUID } from "node:crypto";
import { accessSync, constants, existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  type ClusterId,
  type DiskEvidence,
  type MemberId,
  type MemberRecord,
  refusalOfStart,
} from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { syncPathTo } from "../../../reports/host/paths.ts";
import { type LmdbBackend, openBackend } from "../backend.ts";
import { DiskReserve } from "../disk/disk-reserve.ts";
import { endOfLog } from "../disk/durable-record.ts";
import { FaultPoints, faultPointsVariable } from "../disk/fault-points.ts";
import { readSegments, type SegmentFile } from "../disk.ts";
import type { MemberFlags } from "../flags/flags.ts";
import type { ClusterEntry } from "../flags/initial-cluster.ts";
import type { Log } from "../log/log.ts";
import { DivergedError, replacementRemedy, StartError } from "../start-error.ts";
import {
  beginIncarnation,
  bootstrapMembers,
  clusterIdFor,
  foreignDirectory,
  identityPathOf,
  readIdentity,
  type StoredIdentity,
  writeIdentity,
} from "./identity.ts";
import { type DirectoryLock, tryLock } from "./lock.ts";
import { makeDirectory } from "./make-directory.ts";
import { examineDirectory, markAsCopy } from "./original-mark.ts";
import { resolvedBootstrapProblem } from "./resolved-urls.ts";
import { conversionOffer, originalName } from "./stock-directory.ts";
import { unfinishedProblem } from "./unfinished-directory.ts";
import { firstDirectoryId, Witness } from "./witness.ts";

export interface OpenedDirectory {
  readonly identity: StoredIdentity;
  readonly disk: DiskEvidence;
  readonly backend: LmdbBackend;
  /** The log as found on disk. */
  readonly segments: SegmentFile[];
  readonly walDirectory: string;
  readonly lock: DirectoryLock;
  readonly reserve: DiskReserve;
  readonly points: FaultPoints;
  readonly witness: Witness;
}

/** Questions to other members during a first start. */
export interface ClusterQueries {
  /** Asks whether a running cluster already knows this member. Returns the reason why it must not start, if any. */
  askPeers(members: readonly MemberRecord[], own: MemberRecord): Promise<string | undefined>;
  /** Finds the ids of this member in a running cluster. */
  join(cluster: readonly ClusterEntry[], own: ClusterEntry): Promise<JoinedCluster | { readonly problem: string }>;
}

/** Identity of a member that was added to a running cluster. */
export interface JoinedCluster {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly initialMembers: readonly MemberRecord[];
  readonly members: readonly MemberRecord[];
}

export async function openDataDirectory(
  flags: MemberFlags,
  log: Log,
  acquaintance: ClusterQueries,
): Promise<OpenedDirectory> {
  const memberDirectory = join(flags.dataDirectory, "member");
  const refusal = conversionOffer(flags) ?? unfinishedProblem(flags.dataDirectory);
  if (refusal !== undefined) throw new StartError("refused data directory", refusal);
  prepare(flags.dataDirectory, memberDirectory, log);
  const { walHome } = flags;
  if (walHome !== undefined) prepareWalHome(walHome);
  const lock = await lockAll(flags, log);
  try {
    const points = new FaultPoints(process.env[faultPointsVariable]);
    const onWait = (error: unknown): void => log.error("waiting for disk space", { error: messageOf(error) });
    const reserve = new DiskReserve({ directory: walHome ?? memberDirectory, beside: memberDirectory, points, onWait });
    const witness = new Witness(points.durableRecordPath, log);
    const walDirectory = walDirectoryOf(memberDirectory, walHome);
    const backendDirectory = join(memberDirectory, "snap");
    const found = readIdentity(memberDirectory);
    if (found !== undefined && "problem" in found) throw new StartError("cannot read data directory", found.problem);
    if (found === undefined) {
      if (flags.forceNewCluster) {
        throw new StartError(
          "cannot read data directory",
          `--force-new-cluster needs the data of an existing member, but ${memberDirectory} has none; give the --data-dir of the surviving member`,
        );
      }
      const identity = { ...(await newIdentity(flags, walDirectory, acquaintance)), directoryId: randomUUID() };
      const { backend } = openBackend(backendDirectory);
      const segments = readSegments(walDirectory);
      // The identity comes last, because a start that finds it does not repeat these syncs.
      syncPathTo(memberDirectory);
      if (walHome !== undefined) syncPathTo(walDirectory);
      writeIdentity(memberDirectory, identity);
      return { identity, disk: "unknown", backend, segments, walDirectory, lock, reserve, points, witness };
    }
    const divergence = refusalOfStart(found.history ?? {});
    if (divergence !== undefined) throw new DivergedError(divergence);
    const { explicit, clusterToken, initialCluster } = flags;
    const foreign = foreignDirectory(found, {
      name: flags.name,
      clusterToken: explicit.has("initial-cluster-token") ? clusterToken : undefined,
      cluster: explicit.has("initial-cluster") && !("problem" in initialCluster) ? initialCluster : undefined,
    });
    if (foreign !== undefined) throw new StartError("refused data directory", foreign);
    // The message is etcd's. Flags for creating or joining a cluster are ignored from now on.
    log.info("the server is already initialized as member before, starting as etcd member...", {
      "data-dir": flags.dataDirectory,
      "ignored-flags": [...explicit].filter((name) => name.startsWith("initial-cluster")).sort(),
    });
    const standard = walDirectoryOf(memberDirectory, undefined);
    if (walHome !== undefined && !holdsFiles(walDirectory) && holdsFiles(standard)) {
      throw new StartError(
        "cannot read data directory",
        `the log of this member is in ${standard}; move that directory to ${walDirectory}, or omit --wal-dir`,
      );
    }
    const segments = readSegments(walDirectory);
    const backendIsThere =
      existsSync(backendDirectory) && readdirSync(backendDirectory).some((name) => /^db-\d+$/.test(name));
    if (segments.length > 0 && !backendIsThere) {
      throw new StartError(
        "failed to open the backend",
        `database file (${join(backendDirectory, "db-1", "data.mdb")}) of the backend is missing; ${replacementRemedy}`,
      );
    }
    const known = { directoryId: firstDirectoryId(memberDirectory, found), ...found };
    const rollback = witness.rollbackOf(known, endOfLog(segments));
    const signs = { walDirectory, identityPath: identityPathOf(memberDirectory), rollback };
    const disk = await reserve.withSpace(() => evidenceOf(signs, flags, log));
    const { backend } = openBackend(backendDirectory);
    // A copy that begins a cluster of its own must not write into the witness of its original.
    const mayBeCopy = disk === "copied" || flags.trustsDataDirectory;
    const directoryId = flags.forceNewCluster && mayBeCopy ? randomUUID() : known.directoryId;
    const identity = { ...found, directoryId, incarnation: beginIncarnation(found.incarnation) };
    await reserve.withSpace(() => writeIdentity(memberDirectory, identity));
    return { identity, disk, backend, segments, walDirectory, lock, reserve, points, witness };
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** Determines whether the directory is a copy or was rolled back, and records that before identity.json is rewritten. */
async function evidenceOf(
  found: Parameters<typeof examineDirectory>[0] & { readonly rollback: string | undefined },
  { trustsDataDirectory }: MemberFlags,
  log: Log,
): Promise<DiskEvidence> {
  const evidence = examineDirectory(found);
  const reason = evidence.disk === "copied" ? evidence.reason : found.rollback;
  if (reason === undefined) return evidence.disk;
  const what = `the data directory ${evidence.disk === "copied" ? "is a copy" : "was rolled back"}`;
  if (trustsDataDirectory) {
    log.warn(`${what}; it is taken for up to date because --trust-data-dir is set`, { evidence: reason });
    return "unknown";
  }
  log.warn(`${what} and may be out of date; the other voters, if there are any, must confirm its state`, {
    evidence: reason,
  });
  await markAsCopy(found.walDirectory);
  return "copied";
}

/** Determines the ids for a first start, unless something forbids it. */
async function newIdentity(
  flags: MemberFlags,
  walDirectory: string,
  acquaintance: ClusterQueries,
): Promise<StoredIdentity> {
  if (holdsFiles(walDirectory)) {
    throw new StartError(
      "cannot read data directory",
      `${walDirectory} contains a log but identity.json is missing; correct --data-dir and --wal-dir if they belong to different members. Otherwise ${replacementRemedy}`,
    );
  }
  const problem = await resolvedBootstrapProblem(flags);
  if (problem !== undefined) throw new StartError("discovery failed", problem);
  const cluster = flags.initialCluster;
  if ("problem" in cluster) throw new StartError("discovery failed", cluster.problem);
  const ownEntry = cluster.find((entry) => entry.name === flags.name);
  if (!flags.clusterIsNew && ownEntry !== undefined) {
    const joined = await acquaintance.join(cluster, ownEntry);
    if ("problem" in joined) throw new StartError("discovery failed", joined.problem);
    return {
      memberId: joined.memberId,
      clusterId: joined.clusterId,
      name: flags.name,
      clusterToken: flags.clusterToken,
      members: joined.initialMembers,
      contacts: joined.members,
      incarnation: beginIncarnation(0),
    };
  }
  const members = bootstrapMembers(cluster, flags.clusterToken);
  const ownUrls = ownEntry?.peerUrls ?? [];
  const own = members.find((member) => ownUrls.every((url) => member.peerUrls.includes(url)));
  if (own === undefined) throw new StartError("discovery failed", "this member is not among the members");
  const refusal = await acquaintance.askPeers(members, own);
  if (refusal !== undefined) throw new StartError("discovery failed", refusal);
  return {
    memberId: own.memberId,
    clusterId: clusterIdFor(members.map((member) => member.memberId)),
    name: flags.name,
    clusterToken: flags.clusterToken,
    members,
    contacts: [],
    incarnation: beginIncarnation(0),
  };
}

function prepare(dataDirectory: string, memberDirectory: string, log: Log): void {
  try {
    makeDirectory(dataDirectory, 0o700);
    const mode = statSync(dataDirectory).mode & 0o777;
    if ((mode & 0o077) !== 0) {
      log.warn("check file permission", {
        error: `directory "${dataDirectory}" exist, but the permission is "${mode.toString(8)}". The recommended permission is "-rwx------" to prevent possible unprivileged access to the data`,
      });
    }
    for (const name of readdirSync(dataDirectory)) {
      if (!["member", "fixtures", originalName].includes(name))
        log.warn("found invalid file under data directory", { filename: name, dir: dataDirectory });
    }
  } catch (error) {
    throw new StartError("cannot start", `cannot access data directory: ${messageOf(error)}`);
  }
  try {
    makeDirectory(memberDirectory, 0o700);
    accessSync(memberDirectory, constants.W_OK);
  } catch (error) {
    throw new StartError("cannot start", `cannot write to member directory: ${messageOf(error)}`);
  }
}

function prepareWalHome(walHome: string): void {
  try {
    makeDirectory(walHome, 0o700);
    accessSync(walHome, constants.W_OK);
  } catch (error) {
    throw new StartError("cannot start", `cannot write to WAL directory: ${messageOf(error)}`);
  }
}

/** @param walHome the directory of --wal-dir; undefined: the log is in the data directory */
export const walDirectoryOf = (memberDirectory: string, walHome: string | undefined): string =>
  join(walHome ?? memberDirectory, "wal");

const holdsFiles = (directory: string): boolean => existsSync(directory) && readdirSync(directory).length > 0;

/** Locks the directories in a fixed order, so that two processes cannot deadlock. */
export async function lockAll({ dataDirectory, walHome }: MemberFlags, log: Log): Promise<DirectoryLock> {
  const directories = [join(dataDirectory, "member"), ...(walHome === undefined ? [] : [walHome])];
  const locks: DirectoryLock[] = [];
  for (const directory of directories) locks.push(await waitForLock(directory, log));
  return {
    release: () => {
      for (const lock of locks) lock.release();
    },
  };
}

const lockRetryMs = 100;
const lockNoticeMs = 10_000;

async function waitForLock(memberDirectory: string, log: Log): Promise<DirectoryLock> {
  for (let waitedMs = 0; ; waitedMs += lockRetryMs) {
    const lock = await tryLock(memberDirectory).catch((error: unknown) => {
      throw new StartError("cannot start", messageOf(error));
    });
    if (lock !== undefined) return lock;
    if (waitedMs % lockNoticeMs === 0) {
      log.warn("db file is flocked by another process, or taking too long", {
        path: memberDirectory,
        took: `${waitedMs}ms`,
      });
    }
    await new Promise((resolve) => setTimeout(resolve, lockRetryMs));
  }
}

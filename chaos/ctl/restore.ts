/*
 * Creates a data directory of a Faultline member from a snapshot or a backend of Faultline or etcd. It has the keys,
 * leases, users and alarms of the source, in a new cluster with new ids.
 */
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import {
  type Bucket,
  crc32c,
  emptyBytes,
  type LoggedRequest,
  type LogOperation,
  logPlaceKeys,
  restoredLog,
  restoreState,
  writeIdOf,
} from "../../core/index.ts";
import { etcdBuckets } from "../member/backend/etcd-backend.ts";
import { type LmdbBackend, openBackend } from "../member/backend.ts";
import { walDirectoryOf } from "../member/bootstrap/data-directory.ts";
import {
  beginIncarnation,
  bootstrapMembers,
  memberIdFor,
  restoredClusterId,
  writeIdentity,
} from "../member/bootstrap/identity.ts";
import { resolvedBootstrapProblem } from "../member/bootstrap/resolved-urls.ts";
import { syncDirectory } from "../member/disk/sync.ts";
import { LogDisk } from "../member/disk.ts";
import type { MemberFlags } from "../member/flags/flags.ts";
import { type Buckets, SnapshotError } from "./snapshot-file.ts";

export interface RestoreOptions {
  /** The flags with which the new member will start. */
  readonly flags: MemberFlags;
  readonly bumpRevisions: number | undefined;
  /** Requests to apply on top of the file. */
  readonly logged?: readonly LoggedRequest[];
}

/**
 * Writes the data directory. After a failure it deletes everything that it wrote.
 *
 * @returns revision and hash of the content, as a phrase. It must be the same on all members
 * @throws SnapshotError when file or flags cannot be used, and errors of the file system
 */
export async function restore(source: Buckets, { flags, bumpRevisions, logged = [] }: RestoreOptions): Promise<string> {
  const problem = await resolvedBootstrapProblem(flags);
  const cluster = flags.initialCluster;
  if (problem !== undefined || "problem" in cluster) throw new SnapshotError(problem ?? "no initial cluster");
  const { dataDirectory, walHome } = flags;
  if (existsSync(dataDirectory) && readdirSync(dataDirectory).length > 0) {
    throw new SnapshotError(`data-dir "${dataDirectory}" not empty or could not be read`);
  }
  const hasWalHome = walHome !== undefined && existsSync(walHome);
  if (hasWalHome && readdirSync(walHome).length > 0) throw new SnapshotError(`wal-dir "${walHome}" exists`);
  const members = bootstrapMembers(cluster, flags.clusterToken);
  const own = cluster.find((entry) => entry.name === flags.name);
  const memberDirectory = join(dataDirectory, "member");
  mkdirSync(memberDirectory, { recursive: true, mode: 0o700 });
  try {
    const { backend } = openBackend(join(memberDirectory, "snap"));
    let restoredFrom: string;
    try {
      copyContent(source, backend);
      const revision = restoreState({ backend, config: flags.config, logged, members, bumpRevisions });
      backend.commit();
      restoredFrom = `revision ${revision} with hash ${hashOfContent(backend).toString(16)}`;
    } finally {
      backend.close();
    }
    const memberIds = members.map((member) => member.memberId);
    const identity = {
      memberId: memberIdFor(own?.peerUrls ?? [], flags.clusterToken),
      clusterId: restoredClusterId(memberIds, restoredFrom),
    };
    const walDirectory = walDirectoryOf(memberDirectory, walHome);
    mkdirSync(walDirectory, { recursive: true, mode: 0o700 });
    await writeLog(walDirectory, restoredLog(identity, { config: flags.config, members }));
    const { name, clusterToken } = flags;
    // Written last: without this file the directory does not count as a member.
    const incarnation = beginIncarnation(0);
    writeIdentity(memberDirectory, {
      ...identity,
      name,
      clusterToken,
      members,
      contacts: [],
      incarnation,
      isRestored: true,
      restoredFrom,
    });
    syncDirectory(dataDirectory);
    return restoredFrom;
  } catch (error) {
    rmSync(memberDirectory, { recursive: true, force: true });
    if (walHome !== undefined) rmSync(walDirectoryOf(memberDirectory, walHome), { recursive: true, force: true });
    throw error;
  }
}

const membershipBuckets: readonly Bucket[] = ["members", "membersRemoved"];
/** Describes the format of the old file, not its content. */
const storageVersionKey = "storageVersion";

/** Copies all buckets except the members and the position in their log. */
function copyContent(source: Buckets, backend: LmdbBackend): void {
  const install = backend.beginInstall();
  for (const { bucket, name } of etcdBuckets) {
    if (membershipBuckets.includes(bucket)) continue;
    source.scan(name, (key, value) => {
      const text = bucket === "meta" ? Buffer.from(key).toString() : "";
      if (text === storageVersionKey || logPlaceKeys.includes(text)) return true;
      // etcd's own restore writes an empty record when it skips revisions.
      if (bucket === "key" && value.length === 0) return true;
      install.put(bucket, key, value);
      return true;
    });
  }
  install.finish();
}

/**
 * Hashes users by name only: each member of etcd 3.4 salts a password by itself. The revision of users and roles covers
 * their changes.
 */
function hashOfContent(backend: LmdbBackend): number {
  let hash = 0;
  for (const { bucket } of etcdBuckets) {
    backend.scanLent(bucket, { from: emptyBytes, to: undefined }, (key, value) => {
      hash = crc32c(bucket === "authUsers" ? emptyBytes : value, crc32c(key, hash));
      return true;
    });
  }
  return hash;
}

async function writeLog(directory: string, operations: readonly LogOperation[]): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const disk = new LogDisk({
      directory,
      fsync: true,
      onDone: () => void disk.close().then(resolve, reject),
      onFailure: reject,
    });
    disk.write(writeIdOf(1), operations, true);
  });
}

/*
 * Creates a data directory of a Faultline member from a snapshot or a backend of Faultline or etcd. It has the keys,
 * leases, users and alarms of the source, in a new cluster with new ids.
 */
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import {
  type Bucket,
  crc32c,
  crc32cWithSeed,
  emptyBytes,
  keyEntryCheck,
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
      const copiedKeys = copyContent(source, backend);
      const { revision, hasChangedKeys } = restoreState({
        backend,
        config: flags.config,
        logged,
        members,
        bumpRevisions,
      });
      backend.commit();
      const hash = hashOfContent(backend, hasChangedKeys ? undefined : copiedKeys);
      restoredFrom = `revision ${revision} with hash ${hash.toString(16)}`;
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
/** `storageVersion` describes the format of the old file, not its content. */
const skippedMetaKeys = ["storageVersion", ...logPlaceKeys];

/** The checksum of all keys and values of bucket `key`, and their length. */
type KeysSum = Parameters<typeof crc32cWithSeed>[0];

/** Copies all buckets except the members and the position in their log. */
function copyContent(source: Buckets, backend: LmdbBackend): KeysSum {
  const check = keyEntryCheck();
  // Signed, because V8 needs an allocation for each number of 2^31 or more.
  let sum = 0;
  let length = 0;
  const install = backend.beginInstall();
  for (const { bucket, name } of etcdBuckets) {
    if (membershipBuckets.includes(bucket)) continue;
    source.scan(name, (key, value) => {
      if (bucket === "meta" && skippedMetaKeys.includes(Buffer.from(key).toString())) return true;
      if (bucket === "key") {
        // etcd's own restore writes an empty record when it skips revisions.
        if (value.length === 0) return true;
        check(key, value);
        sum = crc32c(value, crc32c(key, sum)) | 0;
        length += key.length + value.length;
      }
      install.put(bucket, key, value);
      return true;
    });
  }
  install.finish();
  return { sum, seed: 0, length };
}

/**
 * Hashes users by name only: each member of etcd 3.4 salts a password by itself. The revision of users and roles covers
 * their changes.
 *
 * @param keys saves reading bucket `key` again
 */
function hashOfContent(backend: LmdbBackend, keys: KeysSum | undefined): number {
  let hash = 0;
  for (const { bucket } of etcdBuckets) {
    if (bucket === "key" && keys !== undefined) {
      hash = crc32cWithSeed(keys, hash);
      continue;
    }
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

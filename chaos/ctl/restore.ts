/*
 * Creates a data directory of a Faultline member from a snapshot or a backend of Faultline or etcd. It has the keys,
 * leases, users and alarms of the source, in a new cluster with new ids.
 */

import { join } from "node:path";
import {
  authBounds,
  type Bucket,
  backendKeyBytesMax,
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
import { messageOf } from "../../core/text.ts";
import { etcdBuckets } from "../member/backend/etcd-backend.ts";
import { type LmdbBackend, openBackend } from "../member/backend.ts";
import {
  beginIncarnation,
  bootstrapMembers,
  memberIdFor,
  restoredClusterId,
  writeIdentity,
} from "../member/bootstrap/identity.ts";
import { resolvedBootstrapProblem } from "../member/bootstrap/resolved-urls.ts";
import { LogDisk } from "../member/disk.ts";
import type { MemberFlags } from "../member/flags/flags.ts";
import { BackendError } from "../member/start-error.ts";
import { type Buckets, SnapshotError } from "./snapshot-file.ts";
import { foreignEntriesOf, type StagedMember, stageMember } from "./staging.ts";

export interface RestoreOptions {
  /** The flags with which the new member will start. */
  readonly flags: MemberFlags;
  readonly bumpRevisions: number | undefined;
  /** Requests to apply on top of the file. */
  readonly logged?: readonly LoggedRequest[];
}

/**
 * Writes the data directory completely or not at all. It can be repeated after an interruption.
 *
 * @throws SnapshotError when file or flags cannot be used, and errors of the file system
 */
export async function restore(source: Buckets, options: RestoreOptions): Promise<void> {
  const { dataDirectory, walHome } = options.flags;
  const place = { operation: "restore", dataDirectory, walHome } as const;
  const requireEmpty = (directory: string, refusal: string): void => {
    const [entry] = foreignEntriesOf(directory, place);
    if (entry === undefined) return;
    throw new SnapshotError(`${refusal}: it contains "${entry}"; move its content aside, or give another directory`);
  };
  requireEmpty(dataDirectory, `data-dir "${dataDirectory}" not empty or could not be read`);
  if (walHome !== undefined) requireEmpty(walHome, `wal-dir "${walHome}" exists`);
  await stageMember(place, async (staged) => {
    await writeRestored(source, options, staged);
    staged.complete();
  });
}

/**
 * Writes the files of the member into a staging directory.
 *
 * @returns revision and hash of the content, as a phrase. It must be the same on all members
 */
export async function writeRestored(
  source: Buckets,
  { flags, bumpRevisions, logged = [] }: RestoreOptions,
  { memberDirectory, walDirectory }: StagedMember,
): Promise<string> {
  const problem = await resolvedBootstrapProblem(flags);
  const { initialCluster: cluster, name, clusterToken, config } = flags;
  if (problem !== undefined || "problem" in cluster) throw new SnapshotError(problem ?? "no initial cluster");
  checkNames(source, logged);
  const members = bootstrapMembers(cluster, clusterToken);
  const { backend } = openBackend(join(memberDirectory, "snap"));
  let restoredFrom: string;
  try {
    const copiedKeys = copyContent(source, backend);
    const { revision, hasChangedKeys } = restoreState({ backend, config, logged, members, bumpRevisions });
    commit(backend);
    const hash = hashOfContent(backend, hasChangedKeys ? undefined : copiedKeys);
    restoredFrom = `revision ${revision} with hash ${hash.toString(16)}`;
  } finally {
    backend.close();
  }
  const memberIds = members.map((member) => member.memberId);
  const ids = {
    memberId: memberIdFor(cluster.find((entry) => entry.name === name)?.peerUrls ?? [], clusterToken),
    clusterId: restoredClusterId(memberIds, restoredFrom),
  };
  await writeLog(walDirectory, restoredLog(ids, { config, members }));
  const incarnation = beginIncarnation(0);
  const identity = { ...ids, name, clusterToken, members, contacts: [], incarnation, isRestored: true, restoredFrom };
  writeIdentity(memberDirectory, identity);
  return restoredFrom;
}

function commit(backend: LmdbBackend): void {
  try {
    backend.commit();
  } catch (error) {
    throw new BackendError(`cannot write the backend in ${backend.directory}: ${messageOf(error)}`);
  }
}

/**
 * The name of a user or role is a key of the backend. etcd allows longer ones. A name that is only in the log has the
 * lower limit of a request, which would be refused without notice.
 */
function checkNames(source: Buckets, logged: readonly LoggedRequest[]): void {
  const tooLong: string[] = [];
  const check = (kind: "user" | "role", name: Buffer, bytesMax: number): boolean => {
    if (name.length <= bytesMax) return true;
    const beginning = JSON.stringify(`${name.toString().slice(0, 40)}…`);
    tooLong.push(`the name of ${kind} ${beginning} has ${name.length} bytes, but Faultline allows ${bytesMax}`);
    return true;
  };
  source.scan("authUsers", (name) => check("user", Buffer.from(name), backendKeyBytesMax));
  source.scan("authRoles", (name) => check("role", Buffer.from(name), backendKeyBytesMax));
  for (const { request } of logged) {
    if (request.type !== "auth") continue;
    const { change } = request;
    if (change.type === "userAdd") check("user", Buffer.from(change.name), authBounds.newNameBytesMax);
    if (change.type === "roleAdd") check("role", Buffer.from(change.role), authBounds.newNameBytesMax);
  }
  if (tooLong.length === 0) return;
  throw new SnapshotError(
    `${tooLong.join("; ")}. Start etcd on this data, replace each such user and role by one with a shorter name, and try again`,
  );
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

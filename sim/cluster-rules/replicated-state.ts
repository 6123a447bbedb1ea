/*
 * Members that have applied the same entries must have the same leases, alarms, members, versions and users, whatever
 * their settings, restarts and snapshots were. Each member is compared with the first one that was seen at its index.
 */
import { type Bucket, crc32c, versionOf } from "../../core/index.ts";
import { isLowerRelease } from "../machine/stored-versions.ts";
import { combine32, hashName } from "../random.ts";
import { entriesOf, type WatchedProcess } from "./watched-process.ts";

/** By applied index: the first member seen there, and a hash for each of `parts`. */
export type StatesByIndex = Map<number, { readonly name: string; readonly hashes: readonly number[] }>;

/** Buckets `key` and `meta` differ while a compaction is under way. */
const buckets: readonly Bucket[] = [
  "lease",
  "alarm",
  "cluster",
  "members",
  "membersRemoved",
  "auth",
  "authUsers",
  "authRoles",
];
const parts = [...buckets.map((bucket) => `bucket "${bucket}"`), "alarms, members or cluster version in memory"];

/** A large state is compared less often, so that a tick costs about this many stored entries. */
const entriesPerTick = 3;

export class ReplicatedState {
  readonly #watched: WatchedProcess;
  readonly #states: StatesByIndex;
  #comparedIndex = 0;
  #ticksToWait = 0;
  /** A member replaces these values when they change, so their hash is computed only then. */
  #memory: (Pick<WatchedProcess["member"], "alarms" | "members" | "clusterVersion"> & { hash: number }) | undefined;

  constructor(watched: WatchedProcess, states: StatesByIndex) {
    this.#watched = watched;
    this.#states = states;
  }

  afterTick(): void {
    const { name, member, fail } = this.#watched;
    const index = member.appliedIndex;
    this.#ticksToWait -= 1;
    if (this.#ticksToWait > 0 || index === this.#comparedIndex || member.isApplying) return;
    this.#comparedIndex = index;
    this.#ticksToWait = 2;
    if (member.clusterVersion !== this.#memory?.clusterVersion) this.#checkVersion();
    const hashes = buckets.map((bucket) => this.#hashOfBucket(bucket));
    hashes.push(this.#hashOfMemory());
    const first = this.#states.get(index) ?? { name, hashes };
    this.#states.set(index, first);
    const part = parts.find((_part, position) => hashes[position] !== first.hashes[position]);
    if (part !== undefined) fail("state-differs", `after entry ${index} it differs from ${first.name} in its ${part}`);
  }

  /** The cluster version must not rise above the release of a member, which could then not restart. */
  #checkVersion(): void {
    const { clusterVersion, identity } = this.#watched.member;
    if (clusterVersion === undefined || !isLowerRelease(versionOf(identity), { than: clusterVersion })) return;
    this.#watched.fail("version-too-high", `it runs ${versionOf(identity)} in a cluster of version ${clusterVersion}`);
  }

  #hashOfBucket(bucket: Bucket): number {
    const entries = entriesOf(this.#watched.backend, bucket);
    this.#ticksToWait += entries.length / entriesPerTick;
    return entries.reduce((hash, [key, value]) => combine32(combine32(hash, crc32c(key)), crc32c(value)) | 0, 0);
  }

  #hashOfMemory(): number {
    const { alarms, members, clusterVersion } = this.#watched.member;
    const last = this.#memory;
    if (last?.alarms === alarms && last.members === members && last.clusterVersion === clusterVersion) return last.hash;
    const alarmTexts = alarms.map(({ memberId, alarm }) => `${memberId} ${alarm}`);
    const memberTexts = members.map(({ memberId, name, isLearner }) => `${memberId} ${name} ${isLearner}`);
    const hash = hashName(`${alarmTexts} ${memberTexts} ${clusterVersion}`) | 0;
    this.#memory = { alarms, members, clusterVersion, hash };
    return hash;
  }
}

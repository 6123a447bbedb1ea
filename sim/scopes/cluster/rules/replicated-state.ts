/*
 * Members that have applied the same entries must have the same leases, alarms, members, versions and users, whatever
 * their settings, restarts and snapshots were. Each member is compared with the first one that was seen at its index.
 */
import { type Bucket, versionOf } from "../../../../core/index.ts";
import type { SimMember } from "../machine/host-world.ts";
import { isLowerRelease } from "../machine/stored-versions.ts";
import type { WatchedProcess } from "./watched-process.ts";

/** A member replaces its lists when they change, so a state can keep them. */
interface State extends Pick<SimMember, "alarms" | "members" | "clusterVersion"> {
  readonly name: string;
  /** One for each of `buckets`. */
  readonly hashes: readonly number[];
}

/** By applied index: the state of the first member seen there. */
export type StatesByIndex = Map<number, State>;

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

/** A large state is compared less often, so that a tick costs about this many stored entries. */
const entriesPerTick = 3;

export class ReplicatedState {
  readonly #watched: WatchedProcess;
  readonly #states: StatesByIndex;
  #comparedIndex = 0;
  #ticksToWait = 0;
  #checkedVersion: string | undefined;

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
    const { alarms, members, clusterVersion } = member;
    if (clusterVersion !== this.#checkedVersion) this.#checkVersion();
    this.#checkedVersion = clusterVersion;
    const state = {
      name,
      hashes: buckets.map((bucket) => this.#hashOfBucket(bucket)),
      alarms,
      members,
      clusterVersion,
    };
    const first = this.#states.get(index);
    if (first === undefined) {
      this.#states.set(index, state);
      return;
    }
    const part = differingPart(state, first);
    if (part !== undefined) fail("state-differs", `after entry ${index} it differs from ${first.name} in its ${part}`);
  }

  /** The cluster version must not rise above the release of a member, which could then not restart. */
  #checkVersion(): void {
    const { clusterVersion, identity } = this.#watched.member;
    if (clusterVersion === undefined || !isLowerRelease(versionOf(identity), { than: clusterVersion })) return;
    this.#watched.fail("version-too-high", `it runs ${versionOf(identity)} in a cluster of version ${clusterVersion}`);
  }

  #hashOfBucket(bucket: Bucket): number {
    const { entries, hash } = this.#watched.backend.summaryOf(bucket);
    this.#ticksToWait += entries / entriesPerTick;
    return hash;
  }
}

function differingPart(one: State, other: State): string | undefined {
  const bucket = buckets.find((_bucket, position) => one.hashes[position] !== other.hashes[position]);
  if (bucket !== undefined) return `bucket "${bucket}"`;
  const isSame =
    one.clusterVersion === other.clusterVersion &&
    allPairs(one.alarms, other.alarms, (a, b) => a.memberId === b.memberId && a.alarm === b.alarm) &&
    allPairs(
      one.members,
      other.members,
      (a, b) => a.memberId === b.memberId && a.name === b.name && a.isLearner === b.isLearner,
    );
  return isSame ? undefined : "alarms, members or cluster version in memory";
}

const allPairs = <Item>(one: readonly Item[], other: readonly Item[], agree: (a: Item, b: Item) => boolean): boolean =>
  one.length === other.length && one.every((item, position) => agree(item, other[position] as Item));

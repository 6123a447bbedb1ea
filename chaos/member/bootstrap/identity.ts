/*
 * Determines and stores the identity of a member. The ids of a new cluster are derived from its member list and token,
 * so that members with the same flags agree without communication. Afterwards the ids are read from the data directory
 * and the flags are ignored. Source: etcd v3 API, "Member ids".
 */

import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { MemberRecord } from "../../../core/index.ts";
import {
  type ClusterId,
  clusterIdOf,
  compareIds,
  type HistoryRecord,
  hexOf,
  type MemberId,
  memberIdOf,
  nextIncarnation,
} from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { replaceFile } from "../disk/replace-file.ts";
import type { ClusterEntry } from "../flags/initial-cluster.ts";
import { realRandom } from "../random.ts";
import { replacementRemedy } from "../start-error.ts";

/** First 8 bytes of SHA-1 over the sorted peer URLs, without separators, followed by the cluster token. */
export function memberIdFor(peerUrls: readonly string[], token: string): MemberId {
  const hash = createHash("sha1");
  for (const url of sorted(peerUrls)) hash.update(url);
  hash.update(token);
  return memberIdOf(hash.digest().readBigUInt64BE(0));
}

/** Returns the id of a member that is added to a running cluster: the Unix time in seconds replaces the token. */
export const addedMemberId = (peerUrls: readonly string[], wallClockMs: number): MemberId =>
  memberIdFor(peerUrls, String(Math.floor(wallClockMs / 1000)));

/** First 8 bytes of SHA-1 over the member ids in ascending order, 8 big-endian bytes each. */
export function clusterIdFor(memberIds: readonly MemberId[]): ClusterId {
  const hash = createHash("sha1");
  for (const memberId of [...memberIds].sort(compareIds)) {
    const bytes = Buffer.alloc(8);
    bytes.writeBigUInt64BE(memberId);
    hash.update(bytes);
  }
  return clusterIdOf(hash.digest().readBigUInt64BE(0));
}

/**
 * Returns the id of a cluster that is restored from a snapshot. It depends on the content, so members that were
 * restored from different snapshots refuse each other. Raft cannot detect that: their logs are equal. A single member
 * has no peer to differ from, and gets the same id as in etcd.
 */
export function restoredClusterId(memberIds: readonly MemberId[], restoredFrom: string): ClusterId {
  const clusterId = clusterIdFor(memberIds);
  if (memberIds.length === 1) return clusterId;
  return clusterIdOf(
    createHash("sha1")
      .update(`${hexOf(clusterId)} ${restoredFrom}`)
      .digest()
      .readBigUInt64BE(0),
  );
}

/** Returns the members of a new cluster, sorted by id. Each member publishes its name and client URLs later. */
export function bootstrapMembers(cluster: readonly ClusterEntry[], token: string): MemberRecord[] {
  return cluster
    .map(({ peerUrls }) => ({
      memberId: memberIdFor(peerUrls, token),
      name: "",
      peerUrls: sorted(peerUrls),
      clientUrls: [],
      isLearner: false,
    }))
    .sort((a, b) => compareIds(a.memberId, b.memberId));
}

// ---- stored identity -------------------------------------------------------------------------------------------

/** Content of `member/identity.json`. */
export interface StoredIdentity {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** Name and token of the first start. They reveal a directory that belongs to another member. */
  readonly name: string;
  readonly clusterToken: string;
  /** The initial members of the cluster. */
  readonly members: readonly MemberRecord[];
  /** Members that a joining member found in the cluster. It uses their URLs until its own log contains its addition. */
  readonly contacts: readonly MemberRecord[];
  /** Last incarnation that started on this directory; see core/raft/recovery/next-incarnation.ts. */
  readonly incarnation: number;
  /** Stored at the first start. Copies of the directory share it. It names the witness: see witness.ts. */
  readonly directoryId?: string;
  /** Restored from a snapshot, with a generated token: --initial-cluster-token may differ then. */
  readonly isRestored?: boolean;
  /** Revision and hash of the restored content, as a phrase for messages. */
  readonly restoredFrom?: string;
  readonly history?: HistoryRecord;
}

/**
 * Format 2 is format 1 with `divergence`. Format 3 is either of them beside a backend with checksums, which releases up to
 * 0.6.0 cannot read.
 */
const formatMax = 3;

export const identityPathOf = (memberDirectory: string): string => join(memberDirectory, "identity.json");

/** Whether a member has started on this directory before. */
export const hasIdentity = (memberDirectory: string): boolean => existsSync(identityPathOf(memberDirectory));

/** @returns undefined if the directory has no member yet; a problem if the file is invalid */
export function readIdentity(memberDirectory: string): StoredIdentity | { readonly problem: string } | undefined {
  const path = identityPathOf(memberDirectory);
  if (!existsSync(path)) return undefined;
  const problem = (what: string) => ({ problem: `${path} ${what}; ${replacementRemedy}` });
  let found: unknown;
  try {
    found = JSON.parse(readFileSync(path, "utf8"));
  } catch (error) {
    if (error instanceof SyntaxError) return problem(`cannot be read (${error.message})`);
    return { problem: `${path} cannot be read (${messageOf(error)}); check its owner, its permissions and the disk` };
  }
  const { format }: { readonly format?: unknown } = Object(found);
  if (typeof format === "number" && format > formatMax)
    return {
      problem: `${path} has format ${format}, and this release reads formats up to ${formatMax}; start the release that wrote it`,
    };
  if (!isStoredForm(found))
    return problem(`is not a member's identity of format ${format === 2 || format === 3 ? format : 1}`);
  return {
    memberId: memberIdOf(BigInt(`0x${found.memberId}`)),
    clusterId: clusterIdOf(BigInt(`0x${found.clusterId}`)),
    name: found.name,
    clusterToken: found.clusterToken,
    members: found.members.map(recordOf),
    contacts: (found.contacts ?? []).map(recordOf),
    incarnation: found.incarnation,
    ...(/^[\da-f-]{36}$/.test(`${found.directoryId}`) ? { directoryId: `${found.directoryId}` } : {}),
    ...(typeof found.restoredFrom === "string" ? { restoredFrom: found.restoredFrom } : {}),
    ...(found.isRestored === true ? { isRestored: true } : {}),
    history: found.divergence === undefined ? {} : { divergence: found.divergence },
  };
}

const recordOf = (member: StoredMember): MemberRecord => ({
  memberId: memberIdOf(BigInt(`0x${member.memberId}`)),
  name: "",
  peerUrls: member.peerUrls,
  clientUrls: [],
  isLearner: false,
});

/** Replaces the file atomically: after a crash it has either the old or the new content. */
export function writeIdentity(memberDirectory: string, identity: StoredIdentity): void {
  const path = identityPathOf(memberDirectory);
  const form: StoredForm = {
    format: formatMax,
    memberId: hexOf(identity.memberId),
    clusterId: hexOf(identity.clusterId),
    name: identity.name,
    clusterToken: identity.clusterToken,
    members: identity.members.map(storedMember),
    ...(identity.contacts.length > 0 ? { contacts: identity.contacts.map(storedMember) } : {}),
    incarnation: identity.incarnation,
    ...(identity.directoryId === undefined ? {} : { directoryId: identity.directoryId }),
    ...(identity.restoredFrom === undefined ? {} : { restoredFrom: identity.restoredFrom }),
    ...(identity.isRestored === true ? { isRestored: true } : {}),
    ...identity.history,
  };
  replaceFile(path, `${JSON.stringify(form, undefined, 2)}\n`);
}

/** Returns the next incarnation. `previous` is the last one stored in the directory, 0 if there is none. */
export const beginIncarnation = (previous: number): number =>
  nextIncarnation({ previous, wallClockMs: Date.now(), random: realRandom() });

/**
 * Detects explicit flags that contradict the stored identity: the directory belongs to another member or cluster.
 * Outdated flags are no contradiction, for example an old member list, a new name, or the token from before a restore.
 *
 * @param given name, token and cluster, as far as they were set explicitly
 */
export function foreignDirectory(
  stored: StoredIdentity,
  given: {
    readonly name: string;
    readonly clusterToken: string | undefined;
    readonly cluster: readonly ClusterEntry[] | undefined;
  },
): string | undefined {
  const belongs = `the data directory belongs to member "${stored.name}" (${hexOf(stored.memberId)}) of cluster ${hexOf(stored.clusterId)}`;
  const isOtherToken = given.clusterToken !== undefined && given.clusterToken !== stored.clusterToken;
  if (isOtherToken && stored.isRestored !== true) {
    return `${belongs} with token "${stored.clusterToken}", not to a cluster with token "${given.clusterToken}"; give this member its own --data-dir, or the token of its first start`;
  }
  const others = given.cluster?.filter((entry) => entry.name !== given.name) ?? [];
  const owner = others.find(
    ({ name, peerUrls }) => name === stored.name || memberIdFor(peerUrls, stored.clusterToken) === stored.memberId,
  );
  if (owner !== undefined && stored.name !== given.name) {
    return `${belongs}, not to member "${given.name}"; give this member its own --data-dir`;
  }
  return undefined;
}

interface StoredMember {
  readonly memberId: string;
  readonly peerUrls: readonly string[];
}

const storedMember = ({ memberId, peerUrls }: MemberRecord): StoredMember => ({
  memberId: hexOf(memberId),
  peerUrls: [...peerUrls],
});

interface StoredForm {
  readonly directoryId?: unknown;
  readonly format: 1 | 2 | 3;
  readonly memberId: string;
  readonly clusterId: string;
  readonly name: string;
  readonly clusterToken: string;
  readonly members: readonly StoredMember[];
  readonly contacts?: readonly StoredMember[];
  readonly incarnation: number;
  readonly isRestored?: boolean;
  readonly restoredFrom?: string;
  readonly divergence?: string;
}

function isStoredForm(value: unknown): value is StoredForm {
  if (typeof value !== "object" || value === null) return false;
  const form = value as Partial<StoredForm>;
  const isId = (id: unknown): boolean => typeof id === "string" && /^[0-9a-f]{1,16}$/.test(id);
  const areMembers = (members: readonly StoredMember[] | undefined): boolean =>
    Array.isArray(members) && members.every((member) => isId(member?.memberId) && Array.isArray(member?.peerUrls));
  return (
    (form.format === 3 || form.format === (form.divergence === undefined ? 1 : 2)) &&
    (form.divergence === undefined || typeof form.divergence === "string") &&
    isId(form.memberId) &&
    isId(form.clusterId) &&
    typeof form.name === "string" &&
    typeof form.clusterToken === "string" &&
    Number.isSafeInteger(form.incarnation) &&
    areMembers(form.members) &&
    (form.contacts === undefined || areMembers(form.contacts))
  );
}

const sorted = (texts: readonly string[]): string[] => [...texts].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));

/*
 * Several membership changes in one step, by joint consensus. When the entry is applied, the new and the old voters
 * decide together, each by their own majority. After the leader has applied it, the leader appends an entry that leaves
 * the joint configuration. Members that are removed stay in the list until then, because their votes still count.
 *
 * voters 1 2 3 ──(+4 −3)──▶ voters 1 2 4, outgoing 1 2 3 ──(leave)──▶ voters 1 2 4 3 is a member until here
 *
 * This file computes the new member list and checks the change; membership.ts applies it. Stored form: bucket
 * `cluster`, key `joint`, JSON of hex ids; absent when not joint.
 * Source: Raft thesis §4.3. etcd's API has no such call.
 */

import { assert } from "../assert.ts";
import { utf8Decode, utf8Encode } from "../bytes/bytes.ts";
import type { RefusalName } from "../errors.ts";
import { compareIds, hexOf, type MemberId, memberIdOf } from "../ids.ts";
import type { MemberRecord } from "../request.ts";
import type { ReconfigureCommand } from "./command.ts";

/**
 * During the joint configuration the outgoing voters also decide. Leaving members are not part of the incoming
 * configuration.
 */
export interface Joint {
  /** In id order; never empty. */
  readonly outgoing: readonly MemberId[];
  readonly leaving: readonly MemberId[];
}

export const jointKey: Uint8Array = utf8Encode("joint");

export function encodeJoint({ outgoing, leaving }: Joint): Uint8Array {
  assert(outgoing.length > 0, "a joint configuration has outgoing voters");
  return utf8Encode(JSON.stringify({ outgoing: outgoing.map(hexOf), leaving: leaving.map(hexOf) }));
}

export function decodeJoint(bytes: Uint8Array): Joint {
  const fields: unknown = JSON.parse(utf8Decode(bytes));
  assert(typeof fields === "object" && fields !== null, "a stored joint configuration is a JSON object");
  const { outgoing, leaving }: { outgoing?: unknown; leaving?: unknown } = fields;
  const joint: Joint = { outgoing: idsOf(outgoing), leaving: idsOf(leaving) };
  assert(joint.outgoing.length > 0, "a joint configuration has outgoing voters");
  return joint;
}

function idsOf(value: unknown): readonly MemberId[] {
  assert(Array.isArray(value), "a stored joint configuration has two lists of ids");
  return value.map((id) => memberIdOf(BigInt(`0x${id}`)));
}

/**
 * Returns the member list after the change, in id order and including the leaving members, and the ids of those
 * members.
 */
export function afterChange(
  known: readonly MemberRecord[],
  change: ReconfigureCommand,
): { readonly records: readonly MemberRecord[]; readonly leaving: readonly MemberId[] } {
  const stay = known.map((record): MemberRecord => {
    if (change.promote.includes(record.memberId)) return { ...record, isLearner: false };
    return change.demote.includes(record.memberId) ? { ...record, isLearner: true, wasVoter: true } : record;
  });
  const come = change.add.map(
    ({ memberId, peerUrls, isLearner }): MemberRecord => ({ memberId, name: "", peerUrls, clientUrls: [], isLearner }),
  );
  const records = [...stay, ...come].sort((a, b) => compareIds(a.memberId, b.memberId));
  return { records, leaving: [...change.remove].sort(compareIds) };
}

/**
 * Returns why the member list does not allow the change; undefined when it does. `isRemoved`: the member was removed
 * earlier.
 */
export function refusalOfReconfigure(
  known: readonly MemberRecord[],
  change: ReconfigureCommand,
  isRemoved: (id: MemberId) => boolean,
): RefusalName | undefined {
  const named = [...change.add.map(({ memberId }) => memberId), ...change.remove, ...change.promote, ...change.demote];
  if (new Set(named).size < named.length) return "memberNamedTwice";
  const recordOf = (id: MemberId): MemberRecord | undefined => known.find(({ memberId }) => memberId === id);
  const urls = known.flatMap(({ peerUrls }) => peerUrls);
  for (const { memberId, peerUrls } of change.add) {
    if (isRemoved(memberId)) return "memberNotFound";
    if (recordOf(memberId) !== undefined) return "memberExists";
    if (peerUrls.some((url) => urls.includes(url))) return "peerUrlExists";
    urls.push(...peerUrls);
  }
  for (const id of [...change.remove, ...change.promote, ...change.demote]) {
    if (recordOf(id) === undefined) return "memberNotFound";
  }
  if (change.promote.some((id) => recordOf(id)?.isLearner === false)) return "memberNotLearner";
  if (change.demote.some((id) => recordOf(id)?.isLearner === true)) return "memberNotVoter";
  const { records, leaving } = afterChange(known, change);
  const staying = records.filter(({ memberId }) => !leaving.includes(memberId));
  // A cluster without voters could never commit anything again.
  if (staying.every(({ isLearner }) => isLearner)) return "notEnoughStarted";
  const count = (list: readonly MemberRecord[]): number => list.filter(({ isLearner }) => isLearner).length;
  return count(staying) > Math.max(change.learnersMax, count(known)) ? "tooManyLearners" : undefined;
}

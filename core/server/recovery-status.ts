/*
 * Texts for operators: about a member that lost state it had acknowledged (in its status and log), and about a member whose
 * history differs from its cluster's (in its log when it stops).
 */
import { unreachable } from "../assert.ts";
import { hexOf, type MemberId } from "../ids.ts";
import type { RaftView } from "../raft/ready.ts";
import type { Divergence, StateLoss } from "../raft/recovery/recovery-state.ts";
import type { MemberRecord } from "../request.ts";

/** States what was lost and what must happen next; undefined while no loss is known. */
export function recoveryStatusText(raft: RaftView, members: readonly MemberRecord[]): string | undefined {
  const { recovery } = raft;
  if (recovery?.stateLoss === undefined) return undefined;
  const loss = `this member lost state that it had acknowledged: ${stateLossTexts[recovery.stateLoss]}`;
  if (recovery.missing === 0)
    return `${loss}; it does not count towards a quorum until it has received the missing entries`;
  const { missing, silent, alsoRecovering } = recovery;
  if (silent.length - alsoRecovering.length < missing) {
    // The members with lost state wait for each other and would never finish.
    const others = alsoRecovering.length > 0 ? `; the same happened to ${namesOf(alsoRecovering, members)}` : "";
    return `${loss}${others}. Too few members with complete state are left. Stop all members, start the one with the highest raft index in "etcdctl endpoint status" with --force-new-cluster, and add the others again with empty data directories; entries that it lacks are lost`;
  }
  return `${loss}; it does not count towards a quorum until ${missing} more of ${namesOf(silent, members)} have answered: start them, or remove this member with "etcdctl member remove ${hexOf(raft.id)}" and add it again with an empty data directory`;
}

/**
 * States the evidence, the possible causes and the remedy. Entries that only this member acknowledged are in no other
 * log, so the text asks the operator to keep a copy.
 */
export function divergenceText(
  divergence: Divergence,
  { id, term }: Pick<RaftView, "id" | "term">,
  members: readonly MemberRecord[],
): string {
  const evidence = evidenceText(divergence, nameOf(divergence.from, members));
  const causes =
    "this happens when its disk is restored from a time before the others joined, or when --force-new-cluster is used while other members run";
  const remedy = `the cluster continues without this member: keep a copy of its data directory for entries that it acknowledged alone (in terms up to ${term}), remove it with "etcdctl member remove ${hexOf(id)}" on another member, and add it again with an empty data directory`;
  return `this member's history is not its cluster's: ${evidence}; ${causes}; ${remedy}`;
}

function evidenceText(divergence: Divergence, other: string): string {
  switch (divergence.type) {
    case "members":
      return `by its own list it is the only voter, but by entry ${divergence.index} of ${other} there are others`;
    case "leads":
      return `by its own list it is the only voter, but ${other} leads in term ${divergence.term}`;
    case "entries":
      return `entry ${divergence.index} is committed here in term ${divergence.ownTerm}, but ${other} has a different entry there, of term ${divergence.term}`;
    default:
      return unreachable(divergence);
  }
}

const stateLossTexts: { readonly [What in StateLoss]: string } = {
  term: "another member has seen it in a later term, so its disk is probably an old copy",
  entries: "acknowledged entries are missing from its log, so its disk is probably an old copy",
  everything: "it has served before, but its log is empty",
  "damaged entries": "part of its log was damaged",
  "found by a previous incarnation": "the loss was found at an earlier start",
};

const namesOf = (ids: readonly MemberId[], members: readonly MemberRecord[]): string =>
  ids.map((id) => nameOf(id, members)).join(", ");

function nameOf(id: MemberId, members: readonly MemberRecord[]): string {
  const name = members.find((record) => record.memberId === id)?.name ?? "";
  return name === "" ? hexOf(id) : `${name} (${hexOf(id)})`;
}

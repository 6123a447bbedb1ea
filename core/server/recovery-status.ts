/*
 * Texts for operators: about a member that lost state it had acknowledged, or may have (in its status and log), and about a
 * member whose history differs from its cluster's, or that was rolled back while it ran (in its log when it stops).
 */

import { unreachable } from "../assert.ts";
import { hexOf, type MemberId } from "../ids.ts";
import type { RaftView, RecoveryView } from "../raft/ready.ts";
import type { Divergence, Doubt, Obstacle, StateLoss } from "../raft/recovery/recovery-state.ts";
import type { MemberRecord } from "../request.ts";
import type { RollbackSign } from "./rollback.ts";

/** States why the member takes no part, and what must happen next; undefined if nothing keeps it from that. */
export function recoveryStatusText(raft: RaftView, members: readonly MemberRecord[]): string | undefined {
  const { recovery, obstacle } = raft;
  if (recovery === undefined || raft.recoveryStatus !== "recovering")
    return obstacle && obstacleText(obstacle, members);
  if (recovery.stateLoss === undefined) return doubtText(recovery, members);
  const loss = `this member lost state that it had acknowledged: ${stateLossTexts[recovery.stateLoss]}`;
  if (recovery.missing === 0)
    return `${loss}; it does not count towards a quorum until it has received the missing entries. If all members run and the cluster still takes no writes, follow "faultline runbook lost-quorum --print"`;
  const { missing, silent, alsoRecovering, inDoubt } = recovery;
  if (inDoubt.length > 0) {
    return `${loss}; it waits for ${namesOf(inDoubt, members)}, whose data may be an old copy too. Start all members. If that is not possible or does not help, restart those whose data is up to date with --trust-data-dir`;
  }
  if (silent.length - alsoRecovering.length < missing) {
    // The members with lost state wait for each other and would never finish.
    const others = alsoRecovering.length > 0 ? `; the same happened to ${namesOf(alsoRecovering, members)}` : "";
    return `${loss}${others}. Too few members with complete state are left. Stop all members, start the one with the highest raft index in "etcdctl endpoint status" with --force-new-cluster, move the data directories of the others aside and add them again; entries that it lacks are lost`;
  }
  return `${loss}; it does not count towards a quorum until ${missing} more of ${namesOf(silent, members)} have answered: start them, or remove this member with "etcdctl member remove ${hexOf(raft.id)}", move its data directory aside and add it again`;
}

function obstacleText(obstacle: Obstacle, members: readonly MemberRecord[]): string {
  const other = nameOf(obstacle.from, members);
  if (obstacle.type === "holder")
    return `${other} has reported log entries that this member lacks, and they may be acknowledged writes. So this member helps to elect only a leader that has them: make sure that ${other} runs and reaches the other members. If it is gone for good, restart this member; writes that only ${other} holds are then lost`;
  return `this member and ${other} have different histories: ${evidenceText(obstacle, members)}. They do not work together. Start all members and delete nothing: the history of a majority continues, and each other member stops and says how to read its writes`;
}

function doubtText(recovery: RecoveryView, members: readonly MemberRecord[]): string {
  const { doubt = "copied", missing, silent } = recovery;
  const reason = `${doubtTexts[doubt]}, so this member may lack writes that it had acknowledged; it does not count towards a quorum`;
  if (missing === 0 || silent.length === 0) return `${reason} until it has caught up with a leader`;
  // Answers of recovering voters count only if all voters answer, so more may be missing than are silent.
  const awaited = `${missing < silent.length ? `${missing} more of ` : ""}${namesOf(silent, members)}`;
  return `${reason} until it has heard from ${awaited}: start them. If they are gone for good, restart this member with ${trustFlags[doubt]}; writes that only they hold are then lost`;
}

const doubtTexts: { readonly [Why in Doubt]: string } = {
  copied: "the data directory is a copy or was rolled back",
  distrusted: "--distrust-data-dir is set",
};

const trustFlags: { readonly [Why in Doubt]: string } = {
  copied: "--trust-data-dir once",
  distrusted: "--trust-data-dir in place of --distrust-data-dir",
};

/** States the evidence, the possible causes and the remedies. Each later start repeats this text. */
export function divergenceText(divergence: Divergence, id: MemberId, members: readonly MemberRecord[]): string {
  const causes =
    divergence.type === "entries" || divergence.type === "twoLeaders"
      ? "the other members have elected a leader without the entries of this one. This happens when one of them has lost what it had acknowledged while this member was away: its disk was rolled back or has lost synced writes, its machine was restored from a snapshot with memory, or it was started with --force-new-cluster"
      : "this happens when its disk is restored from a time before the others joined, or when it is restored from a snapshot while the old members run";
  return `this member's history is not its cluster's: ${evidenceText(divergence, members)}; ${causes}. This data directory may be the only one with some acknowledged writes, so keep it, and do not start this member on it again. To read those writes, run "faultline etcdutl snapshot restore DATA-DIR --skip-hash-check --data-dir NEW-DIR --initial-cluster-token NEW-TOKEN", and start a member on NEW-DIR; it is a cluster of its own. If this member has a --wal-dir, give it to the restore as --source-wal-dir. To replace this member, run "etcdctl member remove ${hexOf(id)}" on another member, move the data directory and any --wal-dir aside, and add the member again. If the others are no majority without it, follow "faultline runbook lost-quorum --print" on one of them`;
}

/**
 * A restart is not enough for a member that led: it may have appended other entries with the index and the term of those
 * that it has lost, and Raft takes such entries for equal.
 */
export function rollbackText(
  sign: RollbackSign,
  { from, to }: { readonly from: MemberId; readonly to: MemberId },
  members: readonly MemberRecord[],
): string {
  const other = nameOf(from, members);
  const cause = "is restored from a snapshot with memory, which --distrust-data-dir does not cover";
  const end = `compare the members with "etcdctl endpoint hashkv --cluster". "faultline runbook old-machine-image --print" shows the safe way to restore. If no machine was restored, report this as a bug`;
  const replace = `remove it with "etcdctl member remove ${hexOf(to)}", move its data directory aside and add it again`;
  const [evidence, remedy] =
    sign === "lostOwnEntries"
      ? [
          `it has lost entries that it had sent to ${other} as the leader`,
          `A restart can leave it with wrong data, so ${replace}`,
        ]
      : [
          `it has lost entries that it had acknowledged to ${other}`,
          `If it was the leader in the snapshot, ${replace}; otherwise start it again while all other members run`,
        ];
  return `this member was rolled back while it ran: ${evidence}; this happens when its machine ${cause}. ${remedy}. Then ${end}`;
}

function evidenceText(divergence: Divergence, members: readonly MemberRecord[]): string {
  const other = nameOf(divergence.from, members);
  switch (divergence.type) {
    case "members":
      return `by its own list it is the only voter, but by entry ${divergence.index} of ${other} there are others`;
    case "leads":
      return `by its own list it is the only voter, but ${other} leads in term ${divergence.term}`;
    case "loss":
      return `by its own list it is the only voter, but ${other} has shown that it lost state`;
    case "entries":
      return `entry ${divergence.index} is committed here, but ${other} has another entry there`;
    case "twoLeaders":
      return `two different leaders have written the entries of term ${divergence.term} here and at ${other}`;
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

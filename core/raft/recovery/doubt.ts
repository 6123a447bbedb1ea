/*
 * What a starting member concludes from its own disk, before any other member has answered. The others detect only a loss
 * that they remember. A member whose disk may be an old copy is therefore *in doubt*: it recovers as if it had lost state,
 * although no answer has revealed a loss.
 *
 * For example, n1 commits entry k with n3 while n2 is cut off, and stops. n3 starts from a copy without k, and only n2
 * answers. Without a doubt, they elect a leader without k. More answers to `hello` would not help: n1 no longer knows
 * of the acknowledgement when it restarts.
 *
 * If all members are in doubt, none is `normal`, and all would wait forever. Hence:
 * - A recovering member also registers a member in doubt, and marks its reply. Marked replies count only if all voters
 *   have answered.
 * - A member in doubt becomes `normal` without a leader if all voters have registered it and no log is more up to date
 *   than its own. So it keeps asking the remaining voters after enough have registered it.
 *
 * This is safe because every voter discards the old messages of the member, and has reported its term and the end of
 * its log. The member supports only a log that is at least as up to date as all of them. That log contains every
 * committed entry that any voter still holds. A member of an earlier release registers a member in doubt like any
 * other, but has no doubts itself.
 * Tests: copy-waits-for-holder.txt, all-disks-copied.txt, distrusted-disk.txt,
 * test/sim/scopes/raft/plans/doubt-needs-a-late-voter.json.
 */
import type { RaftView } from "../ready.ts";
import type { Doubt, MemberState, RecoveryStart, RecoveryState } from "./recovery-state.ts";

export function doubtOf({ config }: MemberState, { disk }: RecoveryStart): Doubt | undefined {
  if (disk === "copied") return "copied";
  return config.distrustDisk ? "distrusted" : undefined;
}

/** Whether this member recovers only because of a doubt. Its log may then be the most complete one of its cluster. */
export const isOnlyInDoubt = ({ status, procedure }: RecoveryState): boolean =>
  status === "recovering" && procedure?.stateLoss === undefined;

/**
 * Whether the disk holds everything that this member must remember. A doubt is not stored in the log, so the world keeps
 * its evidence of a copy until then. A durable entry of the current term proves that the adopted term is durable too.
 */
export const isDiskConfirmed = (raft: RaftView): boolean =>
  raft.recoveryStatus === "normal" && raft.termAt(raft.stableIndex) === raft.term;

/**
 * Whether a sole voter need not wait for other members to connect. Its history has never had another member, so one can
 * exist only if the disk was rolled back, and the world has found no sign of that.
 */
export function isCertainlyAlone(state: MemberState, start: RecoveryStart): boolean {
  const { cluster, config, log } = state;
  if (start.disk !== "unchanged" || config.distrustDisk || !config.soleVoterAtOnce) return false;
  const hasChange = log.firstUnappliedConfiguration(log.lastIndex) !== undefined;
  return cluster.memberIds.length === 1 && !start.hasRemovedMembers && !hasChange;
}

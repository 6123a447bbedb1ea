/*
 * What a starting member concludes from its own disk, before any other member has answered. The others detect only a loss
 * that they remember. A member whose disk may be an old copy is therefore *in doubt*: it recovers as if it had lost state,
 * although no answer has revealed a loss. README.md, "A disk in doubt", has the rules and their reasons.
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

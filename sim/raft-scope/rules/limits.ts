/*
 * Ends a run that reaches a limit of recovery (core/raft/recovery/README.md, "Limits"). This depends on later events, such
 * as the restart of the only member that knows of a loss, so it cannot be decided when the fault occurs. recovery.ts and
 * evidence.ts check first that the members have done what they could.
 */
import { LimitReached } from "../failure.ts";
import { isSoleVoter } from "../member/configuration.ts";
import type { Subject } from "./subject.ts";

/** Checks a member that has lost state at some time. */
export function checkLimits(subject: Subject): void {
  const { member, raft, history } = subject;
  if (member.disk.log.hardState.isRecovering) member.isUnaware = false;
  if (member.ownHistory !== undefined) return;
  if (raft.recoveryStatus === "normal") checkLimitsOfCounting(subject);
  else if (isSoleVoter(history.state.configuration, member.id))
    throw new LimitReached(`${member.name} has lost state and is the sole voter`);
}

/** The member is about to count towards a quorum. */
export function checkLimitsOfCounting({ member }: Subject): void {
  if (member.isUnaware) throw new LimitReached(`no answer has revealed that ${member.name} lost state`);
  if (member.incarnations.some((earlier) => earlier > member.disk.incarnation)) {
    throw new LimitReached(`no answer has revealed that ${member.name} had a higher incarnation`);
  }
}

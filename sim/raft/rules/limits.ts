/*
 * Detects a run that reaches a limit of recovery (core/raft/recovery/README.md, "Limits"). This depends on later events, such
 * as the restart of the only member that knows of a loss, so it cannot be decided when the fault occurs. recovery.ts and
 * evidence.ts check first that the members have done what they could.
 */

import type { AppliedConfiguration, MemberId } from "../../../core/raft-only.ts";
import { LimitReached } from "../failure.ts";
import { hasMajority, isListed, isVoter } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import { isBehind, logEndOf } from "./elections.ts";
import type { History } from "./history.ts";
import type { Subject } from "./subject.ts";

/** Interrupts the step in which a member would begin to count. None of its outputs has left, so the loss can be undone. */
export class UndetectedLoss extends LimitReached {
  readonly member: Member;

  constructor(member: Member, loss: string) {
    super(`no answer has revealed that ${member.name} ${loss}`);
    this.member = member;
  }
}

/** Checks a member that has lost state at some time. */
export function checkLimits(subject: Subject): void {
  const { member, raft } = subject;
  if (member.disk.log.hardState.isRecovering) member.isUnaware = false;
  if (member.ownHistory !== undefined) return;
  if (raft.recoveryStatus === "normal") checkLimitsOfCounting(subject);
}

/** The member is about to count towards a quorum. */
export function checkLimitsOfCounting({ member }: Subject): void {
  if (member.isUnaware) throw new UndetectedLoss(member, "lost state");
  if (member.incarnations.some((earlier) => earlier > member.disk.incarnation))
    throw new UndetectedLoss(member, "had a higher incarnation");
}

/**
 * A recovering member votes for a candidate, or begins to count for a leader.
 *
 * @param known the newest configuration that it knows
 */
export function checkLimitsOfSupport(subject: Subject, candidate: Member, known: AppliedConfiguration): void {
  checkLimitsOfCounting(subject);
  const { configurationIndex, committedTerms, state } = subject.history;
  // With an odd number of voters, those that register a member share one with each quorum of the next configuration.
  if (known.index >= configurationIndex || known.configuration.voters.length % 2 === 1) return;
  if (!candidate.disk.holds(state.index, committedTerms[state.index]))
    throw new LimitReached(`no answer has told ${subject.member.name} of the last membership change`);
}

/** Checks a cluster that makes no progress. */
export function checkRecoveryIsPossible(members: readonly Member[], history: History): void {
  if (!members.some(({ mayLackState }) => mayLackState)) return;
  if (members.some(({ ownHistory }) => ownHistory !== undefined)) return;
  // A voter registers only members of its own configuration.
  const isMissing = (id: MemberId): boolean => {
    const { mayLackState, state } = history.of(id).member;
    return (
      mayLackState ||
      members.some(
        (other) =>
          other.mayLackState &&
          isVoter(history.state.configuration, other.id) &&
          !isListed(state.configuration, other.id),
      )
    );
  };
  for (const { configuration } of [history.state, ...members.map(({ state }) => state)]) {
    if (hasMajority(configuration.voters, isMissing) || hasMajority(configuration.outgoing, isMissing))
      throw new LimitReached("too few voters can register a recovering member");
  }
  const { configuration, voted } = history.state;
  const intact = members.filter(({ id }) => isVoter(configuration, id) && !isMissing(id));
  if (intact.every(({ state }) => state.index < history.configurationIndex))
    throw new LimitReached("no voter with intact state has applied the last membership change");
  for (const {
    id,
    name,
    disk: { log },
  } of members) {
    if (!voted.includes(id) || isVoter(configuration, id)) continue;
    if (intact.every(({ disk }) => isBehind(logEndOf(disk.log), logEndOf(log))))
      throw new LimitReached(`only the former voter ${name} has entries that may be committed`);
  }
}

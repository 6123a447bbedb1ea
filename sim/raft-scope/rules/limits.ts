/*
 * Ends a run that reaches a limit of recovery (core/raft/recovery/README.md, "Limits"). This depends on later events, such
 * as the restart of the only member that knows of a loss, so it cannot be decided when the fault occurs. recovery.ts and
 * evidence.ts check first that the members have done what they could.
 */

import type { MemberId } from "../../../core/raft-only.ts";
import { LimitReached } from "../failure.ts";
import { hasMajority, isListed, isSoleVoter, isVoter } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import { isBehind, logEndOf } from "./elections.ts";
import type { History } from "./history.ts";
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

/**
 * A recovering member votes for a candidate, or begins to count for a leader.
 *
 * @param knownIndex index of the newest configuration that it knows
 */
export function checkLimitsOfSupport(subject: Subject, candidate: Member, knownIndex: number): void {
  checkLimitsOfCounting(subject);
  const { configurationIndex, previousQuorumIndex, committedTerms, state } = subject.history;
  const holds = (index: number): boolean => candidate.disk.holds(index, committedTerms[index]);
  if (knownIndex < configurationIndex && !holds(state.index))
    throw new LimitReached(`no answer has told ${subject.member.name} of the last membership change`);
  if (holds(configurationIndex) && !holds(previousQuorumIndex))
    throw new LimitReached(`${candidate.name} lacks entries that were committed together with a membership change`);
}

/** Checks a cluster that makes no progress. */
export function checkRecoveryIsPossible(members: readonly Member[], history: History): void {
  if (!members.some(({ mayLackState }) => mayLackState)) return;
  for (const { name, ownHistory } of members) {
    if (ownHistory?.hasDroppedEntries) throw new LimitReached(`${name} cannot compare all entries of its own history`);
  }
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

/*
 * Detects a run that reaches a limit of recovery (core/raft/recovery/README.md, "Limits"). This depends on later events, such
 * as the restart of the only member that knows of a loss, so it cannot be decided when the fault occurs. recovery.ts and
 * evidence.ts check first that the members have done what they could.
 */

import type { AppliedConfiguration, MemberId, RegisterReply } from "../../../../core/raft-only.ts";
import { Blocked, LimitReached } from "../failure.ts";
import { hasMajority, hasQuorum, isListed, isVoter } from "../member/configuration.ts";
import { isBehind, type LogEnd } from "../member/log-model.ts";
import type { Member } from "../member/member.ts";
import { logEndOf } from "./elections.ts";
import type { History } from "./history.ts";
import type { Subject } from "./subject.ts";

/**
 * A member begins to count, and has not noticed its loss.
 * No rule has failed before, so the simulator's own record proves that no answering member could know of the loss: each
 * answer contained all that its sender had learned (evidence.ts), and none contradicted the disk (recovery.ts).
 */
export class UndetectedLoss extends LimitReached {
  constructor(member: Member, loss: string) {
    super(`no answer has revealed that ${member.name} ${loss}`);
  }
}

/** Checks a member that has lost state at some time. */
export function checkLimits(subject: Subject): void {
  const { member, raft } = subject;
  if (member.disk.log.hardState.isRecovering || member.isOnlyInDoubt) member.isUnaware = false;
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

/**
 * A recovering member votes only for a log that is as up to date as those reported to it. It ignores the report of a voter
 * that has since lost state only if enough other voters remain. Too few remain if a majority has lost state.
 */
function checkReportedLogs(members: readonly Member[], voterIds: readonly MemberId[]): void {
  const voters = members.filter(({ id }) => voterIds.includes(id));
  const isGone = (end: LogEnd): boolean => voters.every(({ disk }) => isBehind(logEndOf(disk.log), end));
  const hasLost = (id: MemberId): boolean =>
    voters.some((one) => one.id === id && (one.hasLostState || one.hasBeenInDoubt));
  const isLost = ({ from, lastIndex, lastTerm }: RegisterReply): boolean =>
    voters.some(
      ({ id, lostLogEnds }) =>
        id === from && lostLogEnds.some((end) => end.lastIndex === lastIndex && end.lastTerm === lastTerm),
    );
  const waitsForLostLog = ({ raft, receivedReports }: Member): boolean =>
    raft?.recoveryStatus === "recovering" && receivedReports.some((report) => isLost(report) && isGone(report));
  if (hasMajority(voterIds, hasLost) && voters.some(waitsForLostLog))
    throw new LimitReached("a majority has lost state, and a log that one of them had reported exists nowhere");
}

/** A disk with the last committed entry has all others. The later entries of a restored sole voter are its own. */
function holdsCommitted({ disk, ownHistory }: Member, { state, committedTerms }: History): boolean {
  return (
    state.index <= (ownHistory?.restoredIndex ?? state.index) && disk.holds(state.index, committedTerms[state.index])
  );
}

/** Checks a cluster that makes no progress. */
export function checkRecoveryIsPossible(members: readonly Member[], history: History): void {
  const blocked = (reason: string): LimitReached =>
    members.some((member) => holdsCommitted(member, history))
      ? new Blocked(reason)
      : new LimitReached(`${reason}, and a committed entry is on no disk`);
  if (!hasQuorum(history.state.configuration, (id) => !history.of(id).member.hasDiverged))
    throw blocked("no quorum exists without a member that refuses to start");
  const isOnVoter = members.some((one) => isVoter(history.state.configuration, one.id) && holdsCommitted(one, history));
  if (!isOnVoter && members.some(({ raft }) => raft?.obstacle?.type === "holder"))
    throw blocked("no voter has the last committed entry, and a member has reported it");
  const isWaiting = ({ mayLackState, isOnlyInDoubt }: Member): boolean => mayLackState || isOnlyInDoubt;
  if (!members.some(isWaiting)) return;
  const hasDoubts = members.some(({ isOnlyInDoubt }) => isOnlyInDoubt);
  if (!hasDoubts && members.some(({ ownHistory }) => ownHistory !== undefined)) return;
  // A voter registers only members of its own configuration.
  const isSilent = (id: MemberId): boolean => {
    const { isGone, state } = history.of(id).member;
    const isUnknown = (other: Member): boolean =>
      isWaiting(other) && isVoter(history.state.configuration, other.id) && !isListed(state.configuration, other.id);
    return isGone || members.some(isUnknown);
  };
  const hasKnownLoss = ({ mayLackState, isOnlyInDoubt }: Member): boolean => mayLackState && !isOnlyInDoubt;
  for (const { configuration } of [history.state, ...members.map(({ state }) => state)]) {
    const voters = members.filter(({ id }) => isVoter(configuration, id));
    // If all voters answer, the most up-to-date log wins. A voter may have reported a log that it has lost since.
    const ends = voters.flatMap(({ disk, lostLogEnds }) => [logEndOf(disk.log), ...lostLogEnds]);
    const canLead = (one: Member): boolean =>
      !hasKnownLoss(one) && ends.every((end) => !isBehind(logEndOf(one.disk.log), end));
    const canRecover =
      !voters.some(({ id }) => isSilent(id)) &&
      voters.some(canLead) &&
      hasQuorum(configuration, (id) => !hasKnownLoss(history.of(id).member));
    const isMissing = (id: MemberId): boolean => {
      const { member } = history.of(id);
      return isSilent(id) || hasKnownLoss(member) || (member.isOnlyInDoubt && !canRecover);
    };
    if (hasMajority(configuration.voters, isMissing) || hasMajority(configuration.outgoing, isMissing))
      throw blocked("too few voters can register a recovering member");
  }
  const { configuration, voted } = history.state;
  checkReportedLogs(members, configuration.voters);
  const intact = members.filter((one) => isVoter(configuration, one.id) && !isSilent(one.id) && !hasKnownLoss(one));
  if (intact.every(({ state }) => state.index < history.configurationIndex))
    throw blocked("no voter with intact state has applied the last membership change");
  for (const {
    id,
    name,
    disk: { log },
  } of members) {
    if (!voted.includes(id) || isVoter(configuration, id)) continue;
    if (intact.every(({ disk }) => isBehind(logEndOf(disk.log), logEndOf(log))))
      throw blocked(`only the former voter ${name} has entries that may be committed`);
  }
}

/*
 * Recovery of a member that lost votes or log entries it had acknowledged: its disk was replaced by an older copy, was
 * damaged or wiped, or lost writes that it had reported as durable.
 * - `checking`: the member asks the others what they know of it and takes no part in Raft.
 * - `recovering`: it follows a leader but does not campaign, and its replies neither commit entries nor confirm reads.
 * - `normal`: plain Raft.
 * README.md has the proof and the limits, and numbers the counterexamples.
 * Source: Viewstamped Replication Revisited §4.3.
 */
import { reached } from "../../coverage/reached.ts";
import { indexOf, type MemberId, noIndex, noTerm, type Term } from "../../ids.ts";
import { isSameConfiguration, membersOf, votersOf } from "../cluster-configuration.ts";
import { withRegistration } from "../hard-state.ts";
import { isAtLeastAsUpToDate, type LogEnd } from "../log.ts";
import type { Append, AppliedConfiguration, Configuration, HelloReply, RegisterReply } from "../message.ts";
import { majorityOf } from "../quorum.ts";
import { doubtOf, isCertainlyAlone, isOnlyInDoubt } from "./doubt.ts";
import { addRegistrations } from "./evidence.ts";
import {
  type MemberState,
  type OtherHistory,
  RecoveryProcedure,
  type RecoveryStart,
  type StateLoss,
} from "./recovery-state.ts";
import {
  commitNextChange,
  hasOtherMembers,
  mayLeaveOwnHistory,
  namesOtherVoter,
  namesUnknownVoter,
} from "./sole-voter.ts";

/**
 * Starts the procedure when the member starts. Not needed for the only voter of a new cluster, for a member that has always
 * been alone, nor for one that is not in its own configuration.
 */
export function beginRecovery(state: MemberState, start: RecoveryStart): void {
  const { isRecovering, stateLoss } = start;
  const isNewCluster = state.cluster.isSoleVoter && state.log.lastIndex === noIndex;
  if (isNewCluster || !state.cluster.includes(state.id)) return;
  if (!isRecovering && isCertainlyAlone(state, start)) {
    reached("recovery/sole-voter-started-at-once");
    return;
  }
  state.recovery.procedure = new RecoveryProcedure();
  state.recovery.procedure.doubt = doubtOf(state, start);
  state.recovery.status = isRecovering ? "recovering" : "checking";
  if (isRecovering) {
    reached("recovery/continued-after-restart", stateLoss === undefined);
    state.recovery.procedure.stateLoss = stateLoss ?? "found by a previous incarnation";
    registerItself(state);
  }
  continueReplay(state, state.recovery.procedure);
  askAll(state, state.recovery.procedure);
}

/**
 * Called at the start and after entries were applied. The member believes no answer and follows no leader until it has
 * applied the membership changes that it knows to be committed. Its backend may lag behind them.
 */
export function continueReplay(state: MemberState, procedure: RecoveryProcedure): void {
  if (!procedure.isReplaying) return;
  commitNextChange(state);
  if (state.log.hasUnappliedConfiguration()) return;
  procedure.isReplaying = false;
  procedure.needsProof = state.recovery.status === "recovering" && state.cluster.isSoleVoter;
}

/** A sole voter has learned of another history, while it was checking or later. It stops, or recovers from a snapshot. */
export function leaveOwnHistory(
  state: MemberState,
  reply: HelloReply,
  other: OtherHistory,
  stateLoss: StateLoss = "entries",
): void {
  if (!mayLeaveOwnHistory(state, reply, other)) return;
  // It has given no vote and no acknowledgement to the other members, so it can keep its incarnation.
  state.becomeFollower(state.term, undefined);
  state.recovery.procedure ??= new RecoveryProcedure();
  const { procedure } = state.recovery;
  procedure.isReplaying = false;
  procedure.needsProof = false;
  procedure.needsSnapshot = true;
  procedure.stateLoss = stateLoss;
  becomeRecovering(state, procedure);
}

/** Repeats unanswered questions. */
export function tickRecovery(state: MemberState, procedure: RecoveryProcedure): void {
  procedure.ticks++;
  procedure.asked.clear();
  if (procedure.isReplaying) return;
  const isChecking = state.recovery.status === "checking";
  if (isChecking) maybeFinishChecking(state, procedure);
  else maybeRegistered(state, procedure);
  // A checking member asks all voters, even after enough have answered: each answer may reveal a loss.
  if (state.recovery.procedure !== undefined && (isChecking || missingVoters(state, procedure) > 0))
    askAll(state, procedure);
  else if (!isChecking && !containsChange(state, procedure, registeredEnd(state, procedure))) {
    // A voter may apply the change later. Its answer then shows that its log is sufficient.
    for (const id of votersToAsk(state, procedure)) if (id !== state.id) ask(state, procedure, id);
  } else if (isOnlyInDoubt(state.recovery) && !haveAllAnswered(state, procedure, procedure.answered)) {
    // If no leader can be elected without this member, only the answers of all voters end its doubt.
    askAll(state, procedure);
  }
}

/**
 * Asks a member that has just connected or sent a message. It may be unknown here, or known as a learner: this member's
 * configuration can be out of date.
 */
export function askOnContact(state: MemberState, procedure: RecoveryProcedure, id: MemberId): void {
  if (procedure.asked.has(id) || procedure.answered.has(id)) return;
  if (state.recovery.status === "recovering" && missingVoters(state, procedure) === 0) return;
  const hasRoom = procedure.asked.size < state.cluster.voterIds.length + othersAskedMax;
  if (hasRoom || votersToAsk(state, procedure).includes(id)) ask(state, procedure, id);
}

/** Limits the questions to members that are not known as voters, per tick. */
const othersAskedMax = 8;

/**
 * The newest known configuration: this member's own, or one from an answer.
 *
 * It decides whose answers count, and how many are needed. This is safe because an old message of this member can
 * matter only in a quorum of the newest configuration, within the limits in README.md:
 * 1. The change to the newer configuration was committed in some term T by a quorum of the older one. All members of
 *    that quorum are in term T or later.
 * 2. So the older configuration can decide nothing more in a term below T.
 * 3. The leader of term T held everything that the older configuration had decided before.
 *
 * This member can miss the last change, because the voters that register it may hold its entry without knowing that it
 * is committed. They do know that of the change before it, and a member applies all committed changes before it
 * registers another. Missing one change is harmless with an odd number of voters: those that register this member then
 * share a voter with each quorum of a configuration that has one voter more or less.
 * Tests: old-configuration.txt, configuration-without-this-member.txt, registration-waits-for-change.txt.
 */
function newestConfiguration(state: MemberState, procedure: RecoveryProcedure): Configuration {
  const { applied, needsSnapshot } = procedure;
  // A sole voter commits entries alone, so a higher applied index does not make its configuration newer.
  const isNewer = applied !== undefined && (needsSnapshot || applied.index > state.log.appliedIndex);
  return isNewer ? applied.configuration : state.cluster.configuration;
}

/** Voters whose answers count, in id order. May include this member. */
export function votersToAsk(state: MemberState, procedure: RecoveryProcedure): readonly MemberId[] {
  const configuration = newestConfiguration(state, procedure);
  return configuration === state.cluster.configuration ? state.cluster.voterIds : votersOf(configuration);
}

/**
 * Whether a configuration lists this member. If not, it is ignored: this member was removed and will be told so, or the
 * configuration belongs to a diverged history:
 * 1. n1 founded a cluster of five. Its disk is replaced by a copy from the time when it was the only voter.
 * 2. n1 leads alone and applies more entries than the others have, so its configuration {n1} looks like the newest.
 * 3. n2 lost state and hears from n1 first. By {n1}, the answer of n1 alone would be enough.
 */
const isNamed = ({ id }: MemberState, { configuration }: AppliedConfiguration): boolean =>
  membersOf(configuration).includes(id);

function learnConfiguration(state: MemberState, procedure: RecoveryProcedure, applied: AppliedConfiguration): void {
  if (!isNamed(state, applied)) return;
  if (procedure.applied === undefined || applied.index > procedure.applied.index) procedure.applied = applied;
}

/**
 * Records the least up-to-date log that is known to contain the entry of the newest reported configuration.
 *
 * @param lastTerm at least the term of the last entry that the sender has applied
 */
function recordChange(
  procedure: RecoveryProcedure,
  { index, configuration }: AppliedConfiguration,
  lastTerm: Term,
): void {
  const { applied, change } = procedure;
  if (applied === undefined || !isSameConfiguration(configuration, applied.configuration)) return;
  const reported = { configuration, lastIndex: index, lastTerm };
  const isFirst = change === undefined || !isSameConfiguration(configuration, change.configuration);
  if (isFirst || isAtLeastAsUpToDate(change, reported)) procedure.change = reported;
}

/**
 * Whether a log is known to contain the membership changes that this member has only heard of (counterexample 6).
 *
 * The voters that register this member share a voter with each quorum of the newest configuration, but not of the
 * previous one. Without this rule, with the voters n1, n2 and n3:
 * 1. n2 leads and commits entry k, which demotes n3, with the acknowledgement of n3. n1 does not receive k.
 * 2. The disk of n2 is wiped. n3 answers that the voters are n1 and n2, so the registration at n1 is enough.
 * 3. n2 compares candidates only with the log of n1, and votes for n1. n1 leads without k.
 * Test: test/sim/scopes/raft/plans/vote-after-lost-change.json.
 */
function containsChange(state: MemberState, procedure: RecoveryProcedure, log: LogEnd): boolean {
  if (procedure.change === undefined || isAtLeastAsUpToDate(log, procedure.change)) return true;
  return isSameConfiguration(newestConfiguration(state, procedure), state.cluster.configuration);
}

/**
 * The term of every answer counts, also that of a former voter (counterexample 8). Otherwise, with the voters n1, n2
 * and n3:
 * 1. n2 and n3 commit the removal of n1. n3 restarts, and its disk does not say that the removal is committed.
 * 2. n3 wins term 3 with the vote of n1. n2 is cut off and stays in term 2.
 * 3. The disk of n3 is wiped. The voters are n2 and n3, so only n2 registers it, and reports term 2.
 * 4. n3 votes for n2 in term 3. Term 3 has had two leaders.
 * Test: test/sim/scopes/raft/plans/election-with-former-voter.json.
 */
export function handleHelloReply(state: MemberState, procedure: RecoveryProcedure, message: HelloReply): void {
  if (message.incarnation !== state.incarnation) return;
  learnConfiguration(state, procedure, message.applied);
  recordChange(procedure, message.applied, message.term);
  // A former voter does not register this member, but may have voted with it (counterexample 8).
  if (message.term > procedure.highestTerm) procedure.highestTerm = message.term;
  if (procedure.needsProof && namesOtherVoter(state, message))
    leaveOwnHistory(state, message, { type: "loss", from: message.from }, procedure.stateLoss);
  // Once a loss is known, only the configuration and the term of later answers matter.
  if (state.recovery.status !== "checking") return;
  addRegistrations(state, message.registrations, message.applied);
  const stateLoss = findStateLoss(state, message);
  if (stateLoss !== undefined) {
    reached("recovery/empty-disk-detected", stateLoss === "everything");
    reached("recovery/lost-term-detected", stateLoss === "term");
    reached("recovery/lost-entries-detected", stateLoss === "entries");
    const { from, applied } = message;
    if (state.cluster.isSoleVoter) {
      const isListed = hasOtherMembers(state, applied);
      leaveOwnHistory(
        state,
        message,
        isListed ? { type: "members", from, index: applied.index } : { type: "loss", from },
        stateLoss,
      );
    } else {
      procedure.stateLoss = stateLoss;
      becomeRecovering(state, procedure);
    }
    return;
  }
  procedure.answered.add(message.from);
  maybeFinishChecking(state, procedure);
}

/** A member of another history knows nothing of this one. Its answer only shows that waiting for it reveals no more. */
export function handleForeignAnswer(state: MemberState, procedure: RecoveryProcedure, message: HelloReply): void {
  if (state.recovery.status !== "checking") return;
  procedure.answered.add(message.from);
  maybeFinishChecking(state, procedure);
}

export function handleRegisterReply(state: MemberState, message: RegisterReply): void {
  const { procedure } = state.recovery;
  if (procedure === undefined || state.recovery.status !== "recovering" || message.incarnation !== state.incarnation)
    return;
  if (message.isRecovering) procedure.uncertain.add(message.from);
  else if (message.round === procedure.round) procedure.uncertain.delete(message.from);
  learnConfiguration(state, procedure, message.applied);
  addRegistrations(state, message.registrations, message.applied);
  reached("recovery/two-members-at-once", procedure.alsoRecovering.size > 0);
  recordChange(procedure, message.applied, message.lastTerm);
  if (message.isRecovering) procedure.alsoRecovering.add(message.from);
  else procedure.alsoRecovering.delete(message.from);
  if (message.term > procedure.highestTerm) procedure.highestTerm = message.term;
  // Learners do not count. A learner's log can be ahead of every voter's, and then no candidate would get this vote.
  const isVoter = votersToAsk(state, procedure).includes(message.from);
  reached("recovery/reply-of-earlier-round", message.round < procedure.round);
  reached("recovery/reply-of-non-voter", !isVoter);
  if (isVoter && message.round === procedure.round) procedure.answered.add(message.from);
  if (isVoter && isAtLeastAsUpToDate(message, procedure.logEnds.get(message.from) ?? emptyLog)) {
    procedure.logEnds.set(message.from, { lastIndex: message.lastIndex, lastTerm: message.lastTerm });
  }
  maybeRegistered(state, procedure);
}

/** Completes the registration after two rounds with enough answers each (counterexample 5). */
function maybeRegistered(state: MemberState, procedure: RecoveryProcedure): void {
  if (missingOf(state, procedure, procedure.answered) > 0) return;
  if (missingOf(state, procedure, procedure.earlier) > 0) {
    procedure.earlier = procedure.answered;
    procedure.answered = new Set();
    procedure.round++;
    procedure.asked.clear();
    askAll(state, procedure);
    return;
  }
  if (!procedure.isRegistered || procedure.highestTerm > state.term) completeRegistration(state, procedure);
  if (isOnlyInDoubt(state.recovery) && hasMostCompleteLog(state, procedure)) {
    reached("recovery/most-complete-log");
    becomeNormal(state);
  }
}

function completeRegistration(state: MemberState, procedure: RecoveryProcedure): void {
  procedure.isRegistered = true;
  reached("recovery/higher-term-adopted", procedure.highestTerm > state.term);
  if (procedure.highestTerm > state.term) state.becomeFollower(procedure.highestTerm, undefined);
  // Counterexample 1: this member may already have voted in this term.
  state.votedFor ??= state.id;
}

/** Whether all voters have registered this member, and none has a log that is more up to date than its durable one. */
function hasMostCompleteLog(state: MemberState, procedure: RecoveryProcedure): boolean {
  const { log } = state;
  const own = { lastIndex: log.stableIndex, lastTerm: log.termAt(log.stableIndex) ?? noTerm };
  return (
    haveAllAnswered(state, procedure, procedure.answered) &&
    containsChange(state, procedure, own) &&
    [...procedure.logEnds.values()].every((end) => isAtLeastAsUpToDate(own, end))
  );
}

const haveAllAnswered = (state: MemberState, procedure: RecoveryProcedure, answered: ReadonlySet<MemberId>): boolean =>
  votersToAsk(state, procedure).every((id) => id === state.id || answered.has(id));

/**
 * Whether a recovering member may vote for a candidate with that log. It lacks entries, so it compares the logs
 * of the voters that registered it, and of its own log only the committed part (counterexample 4).
 */
export function isUpToDate(state: MemberState, procedure: RecoveryProcedure, candidate: LogEnd): boolean {
  if (!containsChange(state, procedure, candidate)) return false;
  return (
    missingVoters(state, procedure) === 0 &&
    isAtLeastAsUpToDate(candidate, registeredEnd(state, procedure)) &&
    // The last entries of a former sole voter are in no other log. The earlier ones precede the change that it has lost.
    (procedure.needsSnapshot || isAtLeastAsUpToDate(candidate, committedEnd(state)))
  );
}

const emptyLog: LogEnd = { lastIndex: noIndex, lastTerm: noTerm };

/**
 * End of the most up-to-date log among the voters that registered this member. Voters that have lost state since do not
 * count if the others are enough: their last entries may exist nowhere, and then no candidate would get this vote.
 */
function registeredEnd(state: MemberState, procedure: RecoveryProcedure): LogEnd {
  const isIntact = (id: MemberId): boolean => !procedure.alsoRecovering.has(id);
  const needsAll = [procedure.answered, procedure.earlier].some(
    (round) => missingOf(state, procedure, new Set([...round].filter(isIntact))) > 0,
  );
  let newest = emptyLog;
  for (const [id, end] of procedure.logEnds) {
    if ((needsAll || isIntact(id)) && isAtLeastAsUpToDate(end, newest)) newest = end;
  }
  return newest;
}

/** End of the committed part of this log. Every legitimate leader holds these entries. */
function committedEnd({ log }: MemberState): LogEnd {
  return { lastIndex: log.commitIndex, lastTerm: log.termAt(log.commitIndex) ?? noTerm };
}

/** Records that the log matches the leader's up to the end of an accepted append. */
export function recordAgreement(state: MemberState, procedure: RecoveryProcedure, message: Append): void {
  if (!procedure.isRegistered || message.toIncarnation !== state.incarnation) return;
  const agreedIndex = indexOf(message.prevIndex + message.entries.length);
  if (procedure.leaderTerm !== message.term) {
    reached("recovery/leader-changed", procedure.agreedIndex > noIndex);
    procedure.leaderTerm = message.term;
    procedure.target = message.commitIndex;
    procedure.agreedIndex = agreedIndex;
  } else if (agreedIndex > procedure.agreedIndex) {
    procedure.agreedIndex = agreedIndex;
  }
  maybeRecovered(state, procedure);
}

/** Ends the recovery once the leader's committed entries and one entry of its own term are durable (counterexample 2). */
export function maybeRecovered(state: MemberState, procedure: RecoveryProcedure): void {
  const { log } = state;
  if (!procedure.isRegistered || procedure.leaderTerm !== state.term) return;
  const durableMatchIndex = log.stableIndex < procedure.agreedIndex ? log.stableIndex : procedure.agreedIndex;
  if (durableMatchIndex < procedure.target || log.termAt(durableMatchIndex) !== procedure.leaderTerm) return;
  if (missingVoters(state, procedure) === 0) becomeNormal(state);
}

/**
 * Number of voters that must still answer. Of n voters with quorum q, a checking member needs q − 1 answers and a
 * recovering one n − q + 1 in each of two rounds. A joint configuration needs them in both halves. For a member that is
 * only in doubt, the answers of all voters are enough too, even if some of them are recovering.
 */
export function missingVoters(state: MemberState, procedure: RecoveryProcedure): number {
  const missing = missingOf(state, procedure, procedure.answered);
  return state.recovery.status === "checking"
    ? missing
    : Math.max(missing, missingOf(state, procedure, procedure.earlier));
}

function missingOf(state: MemberState, procedure: RecoveryProcedure, answered: ReadonlySet<MemberId>): number {
  if (isOnlyInDoubt(state.recovery) && haveAllAnswered(state, procedure, answered)) return 0;
  const { voters, outgoing } = newestConfiguration(state, procedure);
  const isVoter = voters.includes(state.id) || outgoing.includes(state.id);
  return Math.max(
    missingOfHalf(state, answered, { half: voters, isVoter }),
    missingOfHalf(state, answered, { half: outgoing, isVoter }),
  );
}

/** Number of answers missing in the current round, then in the previous one; 0 when no question is open. */
export const missingAnswers = (state: MemberState, procedure: RecoveryProcedure): number =>
  missingOf(state, procedure, procedure.answered) || missingVoters(state, procedure);

function missingOfHalf(
  state: MemberState,
  answered: ReadonlySet<MemberId>,
  { half, isVoter }: { readonly half: readonly MemberId[]; readonly isVoter: boolean },
): number {
  if (half.length === 0 || (isVoter && !half.includes(state.id))) return 0;
  const quorum = majorityOf(half.length);
  const needed = state.recovery.status === "checking" ? quorum - 1 : half.length - quorum + 1;
  let count = 0;
  for (const id of half) if (answered.has(id) && !state.recovery.procedure?.uncertain.has(id)) count++;
  return Math.max(0, needed - count);
}

/**
 * Ends the check once enough voters have answered and, in addition, all of them have or an election timeout has passed.
 * More answers reveal more losses. The answer of a leader is not enough: it may be deposed, and know of none.
 */
function maybeFinishChecking(state: MemberState, procedure: RecoveryProcedure): void {
  if (missingVoters(state, procedure) > 0) return;
  const others = votersToAsk(state, procedure).filter((id) => id !== state.id);
  // Also wait one tick for unknown members that were asked: they are online and may know a newer configuration.
  const isAwaited = [...procedure.asked].some((id) => !procedure.answered.has(id));
  const haveAll = others.length > 0 && !isAwaited && others.every((id) => procedure.answered.has(id));
  const waitTicks = others.length > 0 ? state.config.electionTicks : soleVoterWaitTicks(state);
  reached("recovery/check-ended-without-all-voters", !haveAll && procedure.ticks >= waitTicks);
  if (haveAll || procedure.ticks >= waitTicks) finishChecking(state, procedure);
}

/** No answer has revealed a loss. That does not end a doubt: the members that knew of the loss may be down or restarted. */
function finishChecking(state: MemberState, procedure: RecoveryProcedure): void {
  const isAlone = votersToAsk(state, procedure).every((id) => id === state.id);
  reached("recovery/disk-in-doubt", procedure.doubt !== undefined && !isAlone);
  if (procedure.doubt === undefined || isAlone) becomeNormal(state);
  else becomeRecovering(state, procedure);
}

/** Time for other members to reconnect. They retry every 250 ms; on a busy machine some retries are late. */
const reconnectMs = 1_200;

/**
 * How long a sole voter waits for other members before it counts as normal. Without `soleVoterAtOnce` its election timeout
 * is up to 2 E ticks anyway. It keeps checking until then, because a loss found after a write can only stop it.
 */
function soleVoterWaitTicks({ config }: MemberState): number {
  const reconnectTicks = Math.ceil(reconnectMs / config.tickMs);
  return config.soleVoterAtOnce ? reconnectTicks : Math.max(reconnectTicks, 2 * config.electionTicks - 1);
}

function becomeRecovering(state: MemberState, procedure: RecoveryProcedure): void {
  state.recovery.status = "recovering";
  registerItself(state);
  procedure.answered.clear();
  procedure.asked.clear();
  askAll(state, procedure);
}

function becomeNormal(state: MemberState): void {
  reached("recovery/completed", state.recovery.status === "recovering");
  state.recovery.status = "normal";
  state.recovery.procedure = undefined;
}

function askAll(state: MemberState, procedure: RecoveryProcedure): void {
  for (const id of votersToAsk(state, procedure)) {
    // A recovering voter is asked again, because its answer counts once it has recovered.
    const isOpen = !procedure.answered.has(id) || procedure.uncertain.has(id);
    if (id !== state.id && isOpen && !procedure.asked.has(id)) ask(state, procedure, id);
  }
}

function ask(state: MemberState, procedure: RecoveryProcedure, to: MemberId): void {
  procedure.asked.add(to);
  const { id: from, term, incarnation } = state;
  const mayNeedProof = procedure.needsProof || (procedure.isReplaying && state.cluster.isSoleVoter);
  if (state.recovery.status === "checking" || mayNeedProof) {
    state.messages.push({ type: "hello", from, to, term, incarnation });
    return;
  }
  // Sent once the loss is recorded on disk: after a restart, the members that revealed it may no longer know of it.
  const isInDoubt = isOnlyInDoubt(state.recovery);
  state.messagesAfterPersist.push({ type: "register", from, to, term, incarnation, round: procedure.round, isInDoubt });
}

/**
 * Compares this member's disk with what another member knows of it. A checking member has processed no Raft messages, so
 * its term and log are still those of the disk.
 */
function findStateLoss(state: MemberState, reply: HelloReply): StateLoss | undefined {
  const { log } = state;
  if (state.term === noTerm && log.lastIndex === noIndex && (reply.seenTerm > noTerm || reply.hasServed)) {
    return "everything";
  }
  if (reply.seenTerm > state.term) return "term";
  if (reply.matchIndex > log.lastIndex) return "entries";
  if (state.cluster.isSoleVoter && contradictsSoleVoter(state, reply.applied)) return "entries";
  const term = log.termAt(reply.matchIndex);
  return term !== undefined && reply.matchTerm !== noTerm && term !== reply.matchTerm ? "entries" : undefined;
}

/** A sole voter must hold every entry that another member has applied: each was committed with its acknowledgement. */
const contradictsSoleVoter = (state: MemberState, applied: AppliedConfiguration): boolean =>
  namesUnknownVoter(state, applied) || applied.index > state.log.lastIndex || hasOtherMembers(state, applied);

/** Keeps this member's own registration, because others may lose theirs (counterexample 5). */
function registerItself(state: MemberState): void {
  const { id: memberId, incarnation, recovery } = state;
  recovery.registrations = withRegistration(recovery.registrations, { memberId, incarnation });
}

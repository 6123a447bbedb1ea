/*
 * What a member knows of the votes and entries that others acknowledged, and its answers to members that ask for it. The
 * evidence is in memory only; registrations are saved. README.md explains why one or two answers are enough.
 */
import { indexOf, type MemberId, noTerm } from "../../ids.ts";
import { membersOf } from "../cluster-configuration.ts";
import { withRegistration } from "../hard-state.ts";
import type { AppliedConfiguration, HeldLog, Hello, RaftMessage, Register, Registration } from "../message.ts";
import { latestIncarnation } from "./incarnations.ts";
import type { MemberState } from "./recovery-state.ts";

/** Records the term of the sender. The messages left out may carry a term that is not durable there. */
export function recordTerm(state: MemberState, message: RaftMessage): void {
  const { type } = message;
  if (type === "preVote" || type === "preVoteReply" || type === "snapshotChunkReply") return;
  const evidence = state.recovery.evidenceFor(message.from);
  if (message.term > evidence.seenTerm) evidence.seenTerm = message.term;
}

/** Also answers unknown members: by their configuration, or a newer one, this member's answer may be required. */
export function handleHello(state: MemberState, message: Hello): void {
  recordIncarnation(state, message);
  answerHello(state, message.from);
}

function answerHello(state: MemberState, to: MemberId): void {
  const { recovery } = state;
  const evidence = recovery.evidenceFor(to);
  state.sendOnTerm({
    type: "helloReply",
    from: state.id,
    to,
    term: state.term,
    incarnation: latestIncarnation(state, to),
    seenTerm: evidence.seenTerm,
    matchIndex: evidence.matchIndex,
    matchTerm: evidence.matchTerm,
    hasServed: recovery.hasServed(to),
    leads: state.leadership !== undefined,
    applied: state.applied,
    registrations: recovery.registrations,
    log: recovery.mayHaveOwnHistory ? undefined : heldLogOf(state),
  });
}

function heldLogOf({ log, cluster, recovery }: MemberState): HeldLog {
  const { lastIndex, lastTerm, commitIndex, lineage } = log;
  const canLead = cluster.isVoter && recovery.status !== "recovering" && recovery.procedure?.doubt === undefined;
  return { lastIndex, lastTerm, commitIndex, lineage, canLead };
}

function recordIncarnation(state: MemberState, { from, incarnation }: Hello | Register): void {
  const evidence = state.recovery.evidenceFor(from);
  if (incarnation > evidence.incarnation) evidence.incarnation = incarnation;
  const progress = state.leadership?.progressOf(from);
  if (progress === undefined) return;
  // Heartbeats record this too, but the member may have lost entries that were committed since the last one.
  const heldIndex = indexOf(Math.min(progress.matchIndex, state.log.commitIndex));
  if (incarnation > progress.incarnation) evidence.recordMatch(heldIndex, state.log.termAt(heldIndex) ?? noTerm);
  // From here on, the leader does not count what previous incarnations of that member acknowledged.
  progress.isCurrentIncarnation(incarnation);
}

/**
 * Registers a recovering member. Two members that lost state must not confirm each other, so a recovering member answers
 * only a member in doubt, and marks its reply. The other one must also be in this member's configuration. Otherwise the
 * registration would not be kept, and a member that has just joined would confirm something that it does not do.
 */
export function handleRegister(state: MemberState, message: Register): void {
  const { recovery } = state;
  const { from, incarnation } = message;
  recordIncarnation(state, message);
  if (incarnation < latestIncarnation(state, from)) {
    // A late question, or the sender's clock was set back. The reply tells the sender to start a new incarnation.
    answerHello(state, from);
    return;
  }
  recovery.procedure?.alsoRecovering.add(from);
  if (message.isInDoubt) recovery.procedure?.inDoubt.add(from);
  else recovery.procedure?.inDoubt.delete(from);
  const isRecovering = recovery.status === "recovering";
  const mayAnswer = isRecovering ? message.isInDoubt : recovery.status === "normal";
  if (!mayAnswer || !state.cluster.includes(from)) return;
  // A sole voter may lead next to its cluster, in which the sender is a voter (sole-voter.ts).
  if (state.cluster.isSoleVoter && state.leadership?.progressOf(from)?.isFollowing === false) return;
  // The reply would report voters that are known to be out of date. The sender asks again at its next tick.
  if (state.log.hasUnappliedConfiguration()) return;
  addRegistration(state, { memberId: from, incarnation });
  state.messagesAfterPersist.push({
    type: "registerReply",
    from: state.id,
    to: from,
    term: state.term,
    incarnation,
    round: message.round,
    isRecovering,
    lastIndex: state.log.lastIndex,
    lastTerm: state.log.lastTerm,
    applied: state.applied,
    registrations: recovery.registrations,
  });
}

/**
 * Takes over registrations from another member.
 *
 * @param applied the configuration of that member, if the message contains it: this member's own may be older or newer
 */
export function addRegistrations(
  state: MemberState,
  registrations: readonly Registration[],
  applied?: AppliedConfiguration,
): void {
  for (let position = 0; position < registrations.length; position++) {
    addRegistration(state, registrations[position] as Registration, applied);
  }
}

function addRegistration(state: MemberState, registration: Registration, applied?: AppliedConfiguration): void {
  const { memberId, incarnation } = registration;
  const { recovery } = state;
  const isNamed = applied !== undefined && membersOf(applied.configuration).includes(memberId);
  if (memberId === state.id || !(isNamed || state.cluster.includes(memberId))) return;
  const known = recovery.registrations;
  recovery.registrations = withRegistration(known, registration);
  if (recovery.registrations === known) return;
  state.leadership?.progressOf(memberId)?.isCurrentIncarnation(incarnation);
  state.dropVoteBefore(memberId, incarnation);
}

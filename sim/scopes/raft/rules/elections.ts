/*
 * Rules for campaigns and votes. Source: Raft thesis §3.6.1 (up-to-date logs), §4.1 (membership), §6.4.1 (leases), §9.6.
 */

import {
  indexOf,
  type MemberId,
  noTerm,
  type PreVote,
  type PreVoteReply,
  type Raft,
  type RaftMessage,
  type Vote,
  type VoteReply,
} from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { hasQuorum, isVoter } from "../member/configuration.ts";
import { hasRegistration, isBehind, type LogEnd, type LogModel } from "../member/log-model.ts";
import type { EarlierState, Subject } from "./subject.ts";

export const logEndOf = (log: Raft | LogModel): LogEnd => ({
  lastIndex: log.lastIndex,
  lastTerm: log.termAt(log.lastIndex) ?? noTerm,
});

/**
 * Whether a member has a reason to withhold its support that plain Raft does not have. That log lacks a committed entry,
 * or is behind that of a member which answers.
 */
export function mayWithhold({ history, answers }: Subject, log: LogEnd): boolean {
  const { index, term } = history.state;
  return isBehind(log, { lastIndex: index, lastTerm: term }) || answers.areAheadOf(log);
}

export function checkNewRole({ member, raft, history }: Subject, before: EarlierState): void {
  const { role, term } = raft;
  if (role === "follower") return;
  history.lastMoment = { kind: role === "leader" ? "elected" : "campaign", member };
  if (raft.recoveryStatus !== "normal" || !isVoter(raft.configuration, raft.id)) {
    fail("candidate-without-vote", member, `becomes ${role} in term ${term}, although it does not count as a voter`);
  }
  if (role === "leader") {
    const hasVoted = (id: MemberId): boolean => {
      const voter = history.of(id);
      // A registration of a later incarnation voids the vote.
      const next = { memberId: id, incarnation: (voter.voteIncarnations[term] ?? 0) + 1 };
      if (hasRegistration(raft.hardState.registrations, next)) return false;
      return voter.votes[term] === raft.id || voter.member.hasLostState;
    };
    if (!hasQuorum(raft.configuration, (id) => id === raft.id || hasVoted(id)))
      fail("elected-without-quorum", member, `leads term ${term} without the votes of a quorum`);
    return;
  }
  if (role === "candidate" && before.role === "preCandidate") return;
  // A candidate counts votes by its applied configuration.
  for (let index = raft.appliedIndex + 1; index <= raft.commitIndex; index++) {
    if (raft.entryAt(indexOf(index))?.kind !== "configuration") continue;
    fail(
      "candidate-with-old-configuration",
      member,
      `campaigns before it has applied the committed change at index ${index}`,
    );
  }
}

export function checkVoteRequest(subject: Subject, request: PreVote | Vote): void {
  const { lastIndex, lastTerm } = logEndOf(subject.raft);
  if (request.lastIndex === lastIndex && request.lastTerm === lastTerm) return;
  fail(
    "log-end-misreported",
    subject.member,
    `campaigns with ${request.lastTerm}/${request.lastIndex}, but its log ends at ${lastTerm}/${lastIndex}`,
  );
}

export function checkVote(subject: Subject, request: PreVote | Vote, isGranted: boolean, before: EarlierState): void {
  const { member, raft, history } = subject;
  if (before.status !== "normal") return;
  const { from, term, type } = request;
  const isOutdated = isBehind(request, logEndOf(raft));
  if (isGranted && isOutdated)
    fail("vote-for-outdated-log", member, `grants a ${type} to n${from}, whose log is behind its own`);
  if (term <= before.term) return;
  if (!isGranted && !isOutdated && !mayWithhold(subject, request))
    fail("vote-refused", member, `refuses a ${type} in the new term ${term} to n${from}, whose log is up to date`);
  const isTransfer = type === "vote" && request.transfer;
  if (isGranted && !isTransfer && member.ticks < history.of(member.id).promisedUntilTick) {
    fail("vote-during-lease", member, `grants a ${type} to n${from} while a leader relies on it for a read lease`);
  }
}

/** A member votes once in a term, even if it restarts. */
export function recordVote({ member, history }: Subject, { term, to, incarnation }: VoteReply): void {
  const { votes, voteIncarnations } = history.of(member.id);
  // Recovery may repeat a vote that no candidate can count any more.
  if ((votes[term] ?? to) !== to && !member.hasLostState)
    fail("voted-twice", member, `votes for n${votes[term]} and for n${to} in term ${term}`);
  votes[term] = to;
  voteIncarnations[term] = Math.max(voteIncarnations[term] ?? 0, incarnation);
  history.lastMoment = { kind: "voted", member };
}

/** Without a leader, only voters can tell a candidate that its term or its configuration is out of date. */
export function checkLearnedFromVoter(
  { member, raft }: Subject,
  reply: PreVoteReply | VoteReply,
  before: EarlierState,
): void {
  const { from, term, granted, committed } = reply;
  if (before.role === "leader" || before.role === "follower" || !isVoter(raft.configuration, from)) return;
  if (!granted && raft.term < term)
    fail("voter-ignored", member, `stays in term ${raft.term} after a refusal of n${from} in term ${term}`);
  if (raft.commitIndex < committed.index && raft.termAt(committed.index) === committed.term) {
    fail("voter-ignored", member, `does not commit index ${committed.index}, which n${from} reports as committed`);
  }
}

/** A voter that receives no message of its term or a later one campaigns within two election timeouts. */
export class TimeoutRule {
  readonly #subject: Subject;
  #quietTicks = 0;

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  received({ term }: RaftMessage, before: EarlierState): void {
    if (term >= before.term) this.#quietTicks = 0;
  }

  ticked(): void {
    const { member, raft, config, answers } = this.#subject;
    const mayCampaign =
      raft.role === "follower" &&
      raft.recoveryStatus === "normal" &&
      raft.appliedIndex === raft.commitIndex &&
      isVoter(raft.configuration, raft.id) &&
      (answers.isEmpty || !mayWithhold(this.#subject, logEndOf(raft)));
    this.#quietTicks = mayCampaign ? this.#quietTicks + 1 : 0;
    if (this.#quietTicks > 2 * config.electionTicks)
      fail(
        "campaign-late",
        member,
        `has heard no leader of its term for ${this.#quietTicks} ticks, but does not campaign`,
      );
  }
}

/*
 * Campaigns. A preCandidate asks whether it could win, and changes no term. A candidate raises the term and votes for
 * itself. Source: Raft thesis §3.4, §9.6 (pre-vote), §3.10 (transfer).
 *
 * A candidate counts its own vote before the vote is durable. This is safe: vote requests leave only after that write, so a
 * vote given in reply proves it. A sole voter wins without a reply; it sends nothing until an entry of its new term is
 * durable, which is written after the vote (see `sendOnTerm` and `flushLeader`).
 */

import { assert } from "../assert.ts";
import { reached } from "../coverage/reached.ts";
import { indexOf, type Term, termOf } from "../ids.ts";
import { registeredIncarnation } from "./hard-state.ts";
import { becomeLeader } from "./leader/leader.ts";
import type { PreVoteReply, RaftMessage, VoteReply } from "./message.ts";
import { voteOutcome } from "./quorum.ts";
import type { RaftState } from "./state.ts";

/**
 * Begins a campaign, unless this member leads, is no voter, or is recovering. It must also have applied all committed
 * configurations, because it would count a majority of the wrong voters otherwise.
 *
 * @param options.transfer the leader asked for the campaign: no pre-vote is needed, and voters ignore their lease
 */
export function campaign(state: RaftState, options: { readonly transfer: boolean }): void {
  const { cluster } = state;
  if (state.role === "leader" || !cluster.isVoter) return;
  reached("raft/campaign-held-by-promise", state.promisedTicks > 0 && !options.transfer);
  if (state.promisedTicks > 0 && !options.transfer) return;
  state.resetElectionTimer();
  if (!state.recovery.canCampaign) return;
  if (state.log.hasUnappliedConfiguration()) return;
  if (state.config.preVote && !options.transfer && !cluster.isSoleVoter) becomePreCandidate(state);
  else becomeCandidate(state, options.transfer);
}

/**
 * Campaigns because the leader asked for it. The request of a removed leader follows the message that its removal is
 * committed, often in the same step. The campaign then begins as soon as the removal is applied: a repeated request might be
 * ignored, because it comes from a removed member.
 */
export function campaignAsAsked(state: RaftState): void {
  campaign(state, { transfer: true });
  if (state.log.hasUnappliedConfiguration()) state.deferredCampaignTerm = state.term;
}

/** Entries were applied: begins a deferred campaign if its term has not ended. */
export function maybeCampaignAsAsked(state: RaftState): void {
  if (state.deferredCampaignTerm === undefined || state.log.hasUnappliedConfiguration()) return;
  const isCurrent = state.deferredCampaignTerm === state.term && state.role === "follower";
  state.deferredCampaignTerm = undefined;
  reached("raft/deferred-campaign-began", isCurrent);
  if (isCurrent) campaign(state, { transfer: true });
}

/** Handles a message of this member's term, or a granted pre-vote of the next one. */
export function stepCandidate(state: RaftState, message: RaftMessage): void {
  switch (message.type) {
    case "preVoteReply":
      maybeReportCommitted(state, message);
      handlePreVoteReply(state, message);
      return;
    case "voteReply":
      maybeReportCommitted(state, message);
      handleVoteReply(state, message);
      return;
    case "timeoutNow":
      reached("raft/candidate-asked-to-take-over");
      campaignAsAsked(state);
      return;
    default:
      // Requests for a leader, and replies to a previous leadership.
      return;
  }
}

export function tickCandidate(state: RaftState): void {
  if (state.electionTimeoutReached()) campaign(state, { transfer: false });
}

function becomePreCandidate(state: RaftState): void {
  state.role = "preCandidate";
  state.changeLeader(undefined);
  state.clearVotes();
  state.votes.set(state.id, true);
  const term = termOf(state.term + 1);
  const { lastIndex, lastTerm, lineage } = state.log;
  for (const to of state.cluster.voterIds) {
    if (to !== state.id) state.sendOnTerm({ type: "preVote", from: state.id, to, term, lastIndex, lastTerm, lineage });
  }
}

function becomeCandidate(state: RaftState, transfer: boolean): void {
  reached("raft/election-repeated", state.role === "candidate");
  reached("membership/campaign-in-joint-configuration", state.cluster.configuration.outgoing.length > 0);
  state.becomeFollower(termOf(state.term + 1), undefined);
  state.role = "candidate";
  state.votedFor = state.id;
  state.votes.set(state.id, true);
  const term: Term = state.term;
  const { lastIndex, lastTerm, lineage } = state.log;
  for (const to of state.cluster.voterIds) {
    if (to === state.id) continue;
    state.messagesAfterPersist.push({ type: "vote", from: state.id, to, term, lastIndex, lastTerm, transfer, lineage });
  }
  if (state.cluster.isSoleVoter) becomeLeader(state);
}

/**
 * Tells a voter that refused of a committed membership change, because it may not know that it can campaign:
 * 1. n1 is the sole voter and promotes n2. n2 receives that entry and the next one, but not the commit index.
 * 2. n1 crashes and loses the second entry. It needs the vote of n2, whose log is longer. n2 is a learner by its own
 *    configuration, so neither could ever lead.
 * Vote requests contain no commit index. A refused pre-vote does, and members of every version understand it.
 */
function maybeReportCommitted(state: RaftState, reply: PreVoteReply | VoteReply): void {
  if (reply.granted) return;
  const { id: from, term, committed, log } = state;
  for (let index = committed.index; index > reply.committed.index; index = indexOf(index - 1)) {
    // A compacted entry may have been a change.
    if (index >= log.firstIndex && log.entryAt(index)?.kind !== "configuration") continue;
    state.sendOnTerm({ type: "preVoteReply", from, to: reply.from, term, granted: false, committed });
    return;
  }
}

function handlePreVoteReply(state: RaftState, message: PreVoteReply): void {
  if (state.role !== "preCandidate") return;
  // A granted reply has the term of the question, a refusal the term of the voter.
  if (message.term !== (message.granted ? state.term + 1 : state.term)) return;
  if (countVote(state, message) === "won") becomeCandidate(state, false);
}

function handleVoteReply(state: RaftState, message: VoteReply): void {
  if (state.role !== "candidate") return;
  assert(message.term === state.term, "a vote has another term than the campaign", message.term, state.term);
  // A refusal proves no write: it may answer a request of an earlier term, and has the voter's present term.
  if (message.granted) state.durableTerm = state.term;
  state.recovery.addRegistrations(message.registrations);
  if (message.incarnation < registeredIncarnation(state.recovery.registrations, message.from)) return;
  if (!state.votes.has(message.from)) state.voteIncarnations.set(message.from, message.incarnation);
  if (countVote(state, message) === "won") becomeLeader(state);
}

/** Counts the first answer of each voter. A member that can no longer win becomes a follower. */
function countVote(state: RaftState, message: PreVoteReply | VoteReply): ReturnType<typeof voteOutcome> {
  reached("raft/vote-reply-repeated", state.votes.has(message.from));
  if (!state.votes.has(message.from)) state.votes.set(message.from, message.granted);
  const outcome = voteOutcome(state.cluster.configuration, state.votes);
  if (outcome !== "lost") return outcome;
  reached("raft/pre-vote-lost", message.type === "preVoteReply");
  reached("raft/election-lost", message.type === "voteReply");
  state.becomeFollower(state.term, undefined);
  return outcome;
}

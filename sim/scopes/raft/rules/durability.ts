/*
 * A message must not leave before the state that it reports is durable. Source: Raft thesis §3.8, §3.10 (transfer).
 */

import type {
  AppendAccepted,
  MemberId,
  RaftMessage,
  RegisterReply,
  Term,
  TimeoutNow,
} from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { hasRegistration } from "../member/log-model.ts";
import type { Member } from "../member/member.ts";
import type { Subject } from "./subject.ts";

export function checkDurability(subject: Subject, message: RaftMessage): void {
  const { member } = subject;
  const { hardState } = member.disk.log;
  const { term } = message;
  switch (message.type) {
    case "preVote":
    case "preVoteReply":
    case "snapshotChunkReply":
      return;
    case "vote":
      checkVoteIsDurable(member, term, member.id);
      break;
    case "voteReply":
      if (message.granted) checkVoteIsDurable(member, term, message.to);
      break;
    case "appendAccepted":
      checkAcknowledgement(subject, message);
      break;

    case "register":
      if (member.isUnaware && !hardState.isRecovering)
        fail("loss-not-durable", member, "asks for registration before its disk records the loss");
      break;
    case "registerReply":
      checkRegistration(subject, message);
      break;
    default:
      // All other messages depend only on the term.
      break;
  }
  if (hardState.term < term)
    fail("term-not-durable", member, `sends ${message.type} in term ${term}, but its disk has term ${hardState.term}`);
}

function checkVoteIsDurable(member: Member, term: Term, candidate: MemberId): void {
  const { hardState } = member.disk.log;
  if (hardState.term > term || (hardState.term === term && hardState.votedFor === candidate)) return;
  fail("vote-not-durable", member, `votes for n${candidate} in term ${term} before that vote is durable`);
}

function checkAcknowledgement({ member, raft, history }: Subject, { to, term, matchIndex }: AppendAccepted): void {
  // Entries acknowledged in an earlier term may have been overwritten since; later leaders do not rely on them.
  if (raft.term !== term) return;
  const { disk } = member;
  if (disk.lastIndex < matchIndex)
    fail(
      "acknowledged-not-durable",
      member,
      `acknowledges index ${matchIndex}, but its disk ends at ${disk.lastIndex}`,
    );
  const leader = history.of(to).member;
  if (!leader.isLeader || leader.raft?.term !== term || leader.ownHistory !== undefined) return;
  if (matchIndex >= leader.raft.firstIndex && !disk.holds(matchIndex, leader.raft.termAt(matchIndex))) {
    fail(
      "acknowledged-other-entry",
      member,
      `acknowledges index ${matchIndex}, where its disk differs from the log of ${leader.name}`,
    );
  }
}

export function checkSuccessor({ member, raft, history }: Subject, { to }: TimeoutNow): void {
  const { disk, hasLostState } = history.of(to).member;
  // A later leader may have truncated the successor's log.
  if (raft.transferee !== to || hasLostState || disk.log.hardState.term > raft.term) return;
  if (disk.lastIndex < raft.lastIndex)
    fail("successor-is-behind", member, `tells n${to} to campaign with ${disk.lastIndex} of ${raft.lastIndex} entries`);
}

function checkRegistration({ member, backend, history }: Subject, { to, incarnation }: RegisterReply): void {
  history.lastMoment = { kind: "registered", member };
  if (
    backend.state.removed.includes(to) ||
    hasRegistration(member.disk.log.hardState.registrations, { memberId: to, incarnation })
  )
    return;
  fail("registration-not-durable", member, `confirms a registration of n${to} that is not on its disk`);
}

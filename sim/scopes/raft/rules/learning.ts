/*
 * Rules for what a member must learn from a message: its term, its leader, commit indexes, acknowledgements and
 * registrations. A member that ignores one of these sends nothing wrong. It only counts an old message, or delays its
 * cluster, after several further faults. Source: Raft thesis §3.3 to §3.6; core/raft/recovery/README.md, step 2 and rule 5a.
 */

import type { AppendAccepted, RaftMessage, Registration } from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { isListed, isSoleVoter } from "../member/configuration.ts";
import { hasRegistration } from "../member/log-model.ts";
import type { EarlierState, Subject } from "./subject.ts";

/** A member may stay in its term after these: their term is a proposal, or they are not part of plain Raft. */
const withoutTerm: readonly RaftMessage["type"][] = [
  "preVote",
  "preVoteReply",
  "vote",
  "hello",
  "helloReply",
  "register",
  "registerReply",
  "snapshotChunk",
  "snapshotChunkReply",
];

/** Call it directly after the member has handled the message. */
export function checkLearned(subject: Subject, message: RaftMessage, before: EarlierState): void {
  const { member, raft } = subject;
  const { type, from, term } = message;
  // A sole voter follows no other member, and a diverged one stops.
  if (!isListed(raft.configuration, from) || isSoleVoter(raft.configuration, raft.id)) return;
  if (raft.divergence !== undefined) return;
  if (type === "helloReply" || type === "registerReply") {
    const isAwaited = before.status === (type === "helloReply" ? "checking" : "recovering");
    if (isAwaited && message.incarnation === member.disk.incarnation) checkRegistrations(subject, message);
  }
  if (before.status === "checking" || term < before.term) return;
  if (raft.term < term && !withoutTerm.includes(type)) ignores(subject, message, `term ${term}`);
  if (type === "append" || type === "heartbeat") {
    if (raft.leaderId !== from) ignores(subject, message, "its sender as the leader");
    const commitIndex = type === "heartbeat" ? message.commitIndex : committedBy(subject, message);
    const isForIt = type === "append" || message.toIncarnation === member.disk.incarnation;
    if (isForIt && raft.commitIndex < commitIndex) ignores(subject, message, `commit index ${commitIndex}`);
  } else if (term === before.term) {
    if (type === "voteReply" && before.role === "candidate") checkRegistrations(subject, message);
    else if (type === "appendAccepted" && before.role === "leader") checkAcknowledgement(subject, message);
  }
}

/** The commit index that follows from an append; 0 unless the log now holds its entries. */
function committedBy({ raft }: Subject, append: Extract<RaftMessage, { type: "append" }>): number {
  const { prevIndex, prevTerm, entries, commitIndex } = append;
  const last = entries.at(-1) ?? { index: prevIndex, term: prevTerm };
  return raft.termAt(last.index) === last.term ? Math.min(commitIndex, last.index) : 0;
}

function checkAcknowledgement(subject: Subject, message: AppendAccepted): void {
  const { from, incarnation, matchIndex } = message;
  const progress = subject.raft.progressOf(from);
  // The leader may know of any later incarnation, and then discards the message.
  if (progress === undefined || subject.history.of(from).member.incarnations.some((each) => each > incarnation)) return;
  if (progress.matchIndex < matchIndex) ignores(subject, message, `the acknowledgement of index ${matchIndex}`);
  checkRegistrations(subject, message);
}

function checkRegistrations(
  subject: Subject,
  message: RaftMessage & { readonly registrations: readonly Registration[] },
): void {
  const { raft } = subject;
  for (const registration of message.registrations) {
    const { memberId } = registration;
    if (memberId === raft.id || !isListed(raft.configuration, memberId)) continue;
    if (!hasRegistration(raft.hardState.registrations, registration))
      ignores(subject, message, `the registration of n${memberId}`);
  }
}

const ignores = ({ member }: Subject, { type, from }: RaftMessage, what: string): never =>
  fail("message-ignored", member, `does not adopt ${what} from the ${type} of n${from}`);

/*
 * Rules for a member whose disk was restored from the time when it was the sole voter. It may lead alone next to its
 * cluster. It must not affect the other members, and must stop or recover once it hears from them. It must stop
 * if it has committed a write alone, and recover if its disk and the answers show that the cluster has all its writes.
 * Source: core/raft/recovery/README.md, "A diverged history".
 */

import type { Entry, RaftMessage, Ready } from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { isSoleVoter } from "../member/configuration.ts";
import type { Member, OwnHistory } from "../member/member.ts";
import { checkLimitsOfCounting } from "./limits.ts";
import type { EarlierState, Subject } from "./subject.ts";

export class DivergenceRules {
  readonly #subject: Subject;
  readonly #own: OwnHistory;

  constructor(subject: Subject, own: OwnHistory) {
    this.#subject = subject;
    this.#own = own;
  }

  received(message: RaftMessage, before: EarlierState): void {
    const { member, raft } = this.#subject;
    if (member.process?.isInstalling === true) this.#checkNothingIsLost("replaces its state by a snapshot");
    if (
      message.type === "helloReply" &&
      before.status === "checking" &&
      message.incarnation === member.disk.incarnation
    ) {
      const { voters } = message.applied.configuration;
      if (
        raft.recoveryStatus === "recovering" ||
        raft.divergence !== undefined ||
        voters.every((id) => member.state.voted.includes(id))
      )
        return;
      fail("loss-unnoticed", member, `does not recover, although n${message.from} knows voters that it never had`);
    }
  }

  created(message: RaftMessage, cause: RaftMessage | undefined, before: EarlierState): void {
    const { member, raft } = this.#subject;
    const { type, to } = message;
    if (type === "hello" || type === "helloReply") return;
    if (before.role === "leader" && cause !== undefined && cause.type !== "helloReply") {
      fail("sole-voter-interferes", member, `leads alone, and sends ${type} to n${to}, which does not follow it`);
    }
    const counts =
      type === "appendAccepted" ||
      type === "heartbeatReply" ||
      type === "voteReply" ||
      type === "preVoteReply" ||
      type === "registerReply";
    if (counts && raft.recoveryStatus === "normal") checkLimitsOfCounting(this.#subject);
    // Its own entries may have the index and the term of other entries of its cluster.
    const hasOwnEntries = isSoleVoter(raft.configuration, raft.id) && raft.lastIndex > this.#own.restoredIndex;
    if (type === "appendAccepted" && hasOwnEntries)
      fail("own-entries-kept", member, "acknowledges entries, but no snapshot has replaced its own");
  }

  ready({ entries, committed }: Ready): void {
    const { raft } = this.#subject;
    if (!isSoleVoter(raft.configuration, raft.id)) return;
    const own = this.#own;
    const isOwnWrite = ({ kind, index }: Entry): boolean => kind !== "empty" && index > own.restoredIndex;
    own.mayHaveWritten ||= entries.some(isOwnWrite);
    own.lastWrite = committed.findLast(isOwnWrite) ?? own.lastWrite;
  }

  stepped(): void {
    const { member, raft } = this.#subject;
    const own = this.#own;
    own.mayHaveWritten ||= raft.firstIndex - 1 > own.sharedIndex;
    if (raft.divergence !== undefined && !own.mayHaveWritten)
      fail("correct-member-ended", member, "stops, although its cluster is known to have all of its writes");
  }

  /** From now on the rules of plain Raft apply, which compare its entries and its state with those of the cluster. */
  recovered(): void {
    this.#checkNothingIsLost("rejoins its cluster");
    this.#subject.member.ownHistory = undefined;
  }

  #checkNothingIsLost(action: string): void {
    const { lastWrite } = this.#own;
    if (lastWrite === undefined) return;
    fail(
      "lost-without-notice",
      this.#subject.member,
      `${action}, and loses entry ${lastWrite.index}, which it committed alone`,
    );
  }
}

/** A member that has exited for its diverged history was started again. It must have refused, and still have its writes. */
export function checkRefusal(member: Member): void {
  const { process, disk, ownHistory } = member;
  if (process !== undefined) fail("diverged-member-started", member, "starts again after its history has diverged");
  if (ownHistory?.lastWrite === undefined) return;
  const { index, term } = ownHistory.lastWrite;
  if (!disk.holds(index, term) || disk.backend.installedAt !== ownHistory.installedAt)
    fail("lost-without-notice", member, `has stopped, but its disk lacks entry ${index}, which it committed alone`);
}

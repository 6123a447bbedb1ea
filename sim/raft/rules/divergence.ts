/*
 * Rules for a member whose disk was restored from the time when it was the sole voter. It may lead alone next to its
 * cluster. It must not affect the other members, and must stop or recover once it hears from them.
 * Source: core/raft/recovery/README.md, "A diverged sole voter".
 */

import type { RaftMessage, Ready } from "../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import type { OwnHistory } from "../member/member.ts";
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
    const own = this.#own;
    if (message.type === "append")
      own.offeredIndex = Math.max(own.offeredIndex, message.prevIndex + message.entries.length);
    else if (message.type === "snapshotChunk") {
      own.offeredIndex = Math.max(own.offeredIndex, message.snapshotIndex);
      own.hasReceivedSnapshot ||= member.process?.isInstalling === true;
    } else if (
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
    if (type === "appendAccepted" && message.matchIndex > this.#own.offeredIndex) {
      fail(
        "acknowledged-not-compared",
        member,
        `acknowledges index ${message.matchIndex}, but leaders have sent only ${this.#own.offeredIndex}`,
      );
    }
  }

  ready({ committed }: Ready): void {
    const { raft } = this.#subject;
    this.#own.hasWritten ||=
      raft.role === "leader" && committed.some(({ kind, term }) => kind === "command" && term === raft.term);
  }

  /** From now on the rules of plain Raft apply, which compare its entries and its state with those of the cluster. */
  recovered(): void {
    const { member } = this.#subject;
    if (this.#own.hasWritten && !this.#own.hasReceivedSnapshot)
      fail("lost-without-notice", member, "rejoins its cluster, which lacks the commands that it committed alone");
    member.ownHistory = undefined;
  }
}

/*
 * Rules for what a member tells a starting one. A loss of state can be detected only through these answers.
 * Source: core/raft/recovery/README.md.
 */

import type { MemberId, RaftMessage } from "../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { isListed, slotOfId } from "../member/configuration.ts";
import { hasRegistration } from "../member/log-model.ts";
import type { Subject } from "./subject.ts";

export class EvidenceRules {
  readonly #subject: Subject;
  /** A member whose `hello` has no answer yet. */
  #asker: MemberId | undefined;
  /** By slot: the highest term in which that member has asked for a vote or answered such a request. */
  readonly #votingTerms: number[] = [];

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  received(message: RaftMessage): void {
    const { member, raft } = this.#subject;
    const { type } = message;
    if (type === "hello") this.#asker = message.from;
    else if ((type === "vote" || type === "voteReply") && isListed(raft.configuration, message.from)) {
      const slot = slotOfId(message.from);
      this.#votingTerms[slot] = Math.max(this.#votingTerms[slot] ?? 0, message.term);
    } else if (
      type === "helloReply" &&
      message.incarnation > member.disk.incarnation &&
      isListed(raft.configuration, message.from)
    ) {
      if (raft.laterIncarnation === 0)
        fail(
          "later-incarnation-ignored",
          member,
          `continues although n${message.from} knows a later incarnation of it`,
        );
    }
  }

  created(message: RaftMessage, cause: RaftMessage | undefined): void {
    const { member, raft } = this.#subject;
    const { type } = message;
    if (type === "helloReply" && message.to === this.#asker) this.#asker = undefined;
    if (cause === undefined) return;
    if (
      type === "helloReply" &&
      cause.type === "hello" &&
      message.seenTerm < (this.#votingTerms[slotOfId(message.to)] ?? 0)
    ) {
      fail(
        "evidence-withheld",
        member,
        `reports term ${message.seenTerm} to n${message.to}, but has seen it in a later election`,
      );
    }
    if (type !== "helloReply" && type !== "registerReply" && type !== "voteReply" && type !== "appendAccepted") return;
    const { registrations } = raft.hardState;
    if (
      registrations !== message.registrations &&
      !registrations.every((one) => hasRegistration(message.registrations, one))
    ) {
      fail("evidence-withheld", member, `sends ${type} without its registrations`);
    }
  }

  stepped(): void {
    if (this.#asker !== undefined)
      fail("hello-unanswered", this.#subject.member, `does not answer the hello of n${this.#asker}`);
  }
}

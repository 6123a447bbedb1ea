/*
 * Checks what a member does with a request while it knows that its connection to the leader is lost. It must not
 * send a write there, and it must refuse the promotion of a learner, which only a leader can check.
 */
import type { Input, MemberId, Output } from "../../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

export class LostLinks {
  readonly #watched: WatchedProcess;
  readonly #lost = new Set<MemberId>();

  constructor(watched: WatchedProcess) {
    this.#watched = watched;
  }

  get lost(): ReadonlySet<MemberId> {
    return this.#lost;
  }

  note({ memberId, connected }: Extract<Input, { type: "peerLink" }>): void {
    if (connected) this.#lost.delete(memberId);
    else this.#lost.add(memberId);
  }

  /** @param input the only work of the step */
  checkInput(input: Input, outputs: readonly Output[]): void {
    const { member, fail } = this.#watched;
    if (input.type !== "clientRequest" || this.#lost.size === 0) return;
    const { request, requestId } = input;
    const { leaderId } = member.raft;
    if (leaderId === undefined || !this.#lost.has(leaderId)) return;
    if (outputs.some((output) => output.type === "sendMessage" && output.message.type === "propose")) {
      fail("write-sent-to-lost-leader", "it forwarded a write although its connection to the leader is lost");
    }
    // No leader can check a promotion now, so the member must refuse it at once.
    const promotes =
      request.type === "memberPromote" || (request.type === "memberReconfigure" && request.promote.length > 0);
    if (promotes && !outputs.some((output) => output.type === "reply" && output.requestId === requestId)) {
      fail("promotion-unchecked", "it accepted the promotion of a learner although it cannot reach a leader");
    }
  }
}

/*
 * Checks what a member does with a request while it knows that its connection to another member is lost. It must not
 * send a write there, and it must not let a learner become a voter unless a leader has seen it catch up.
 */
import { decodeCommand, type Input, type MemberId, type Output, Raft } from "../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

/** etcd promotes a learner that holds this share of the leader's log. */
const readyShare = 0.9;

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

  afterStep(inputs: readonly Input[], outputs: readonly Output[]): void {
    // With several inputs, the state after the step is not the one in which the request was handled.
    if (this.#lost.size > 0 && inputs.length === 1) this.#checkInput(inputs[0] as Input, outputs);
  }

  #checkInput(input: Input, outputs: readonly Output[]): void {
    const { member, fail } = this.#watched;
    if (input.type === "peerMessage" && input.message.type === "proposeConfiguration") {
      const { request } = decodeCommand(input.message.command);
      if (request.type === "memberPromote") this.#checkPromotion(request.memberId, outputs);
    }
    if (input.type !== "clientRequest") return;
    const { request, requestId } = input;
    if (request.type === "memberPromote") this.#checkPromotion(request.memberId, outputs);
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

  #checkPromotion(learnerId: MemberId, outputs: readonly Output[]): void {
    const { raft } = this.#watched.member;
    if (!this.#lost.has(learnerId) || !(raft instanceof Raft)) return;
    const isAppended =
      raft.entryAt(raft.lastIndex)?.kind === "configuration" &&
      outputs.some((output) => output.type === "writeLog" && output.sync);
    const matchIndex = raft.progressOf(learnerId)?.matchIndex;
    if (!isAppended || matchIndex === undefined || matchIndex >= readyShare * raft.stableIndex) return;
    const text = `it promotes a disconnected learner that holds ${matchIndex} of ${raft.stableIndex} entries`;
    this.#watched.fail("promotion-too-early", text);
  }
}

/*
 * Checks snapshot chunks, lease renewals and read answers against the state of their sender, at the moment they leave.
 */
import {
  bytesOfId,
  decodeLease,
  type Input,
  type LeaseId,
  type MemberId,
  type Output,
  type PeerMessage,
  type Request,
  type SnapshotChunk,
  type TxnRequest,
} from "../../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

/** Heartbeats wait behind the chunks on a link, so a transfer may have only a few unacknowledged ones. */
const chunksInFlightMax = 8;

export class OutputRules {
  readonly #watched: WatchedProcess;
  /** By transfer: the number of acknowledged chunks. */
  readonly #acknowledged = new Map<number, number>();
  /** By sender: the last renewal that it forwarded. */
  readonly #renewals = new Map<MemberId, Extract<PeerMessage, { type: "leaseRenew" }>>();
  #hadOtherVoters = false;

  constructor(watched: WatchedProcess) {
    this.#watched = watched;
  }

  /** Call it after `noteReceived` and `checkRequest` have seen the inputs of the step. */
  afterStep(outputs: readonly Output[]): void {
    this.#hadOtherVoters = this.#hasOtherVoters();
    for (let position = 0; position < outputs.length; position++) {
      const output = outputs[position] as Output;
      if (output.type !== "sendMessage") continue;
      const { message } = output;
      const { type } = message;
      if (type === "snapshotChunk") this.#checkChunk(message);
      else if (type === "leaseRenewReply" && (message.ttlSeconds ?? 0) > 0) {
        const renewal = this.#renewals.get(message.to);
        if (renewal?.callId === message.callId && renewal.incarnation === message.incarnation) {
          this.#checkRenewed(renewal.leaseId);
        }
      }
    }
  }

  noteReceived(message: PeerMessage): void {
    const { type } = message;
    if (type === "leaseRenew") this.#renewals.set(message.from, message);
    if (type !== "snapshotChunkReply") return;
    const { transferId, nextChunk } = message;
    this.#acknowledged.set(transferId, Math.max(nextChunk, this.#acknowledged.get(transferId) ?? 0));
  }

  /** Without lease reads, only a round trip that begins after the request proves that no newer leader exists. */
  checkRequest({ request, requestId }: Extract<Input, { type: "clientRequest" }>, outputs: readonly Output[]): void {
    if (!this.#hadOtherVoters || !this.#hasOtherVoters()) return;
    if (!readsLinearizably(request) || this.#watched.config.leaseReads) return;
    if (!outputs.some((output) => output.type === "reply" && output.requestId === requestId && output.reply.ok)) return;
    this.#watched.fail(
      "answer-without-quorum",
      `it answered a ${request.type} request without asking another voter`,
      requestId,
    );
  }

  /** Call it if the request was the only work of the step. A learner has another reason to refuse it. */
  checkRequiredLeader(
    { request, requestId }: Extract<Input, { type: "clientRequest" }>,
    outputs: readonly Output[],
  ): void {
    const { member, fail } = this.#watched;
    if (member.raft.leaderId !== undefined) return;
    if (outputs.some((output) => output.type === "reply" && output.requestId === requestId && !output.reply.ok)) return;
    const text = `it admitted a ${request.type} request that requires a leader, although it knows none`;
    fail("request-admitted-wrongly", text, requestId);
  }

  #hasOtherVoters(): boolean {
    return this.#watched.member.raft.configuration.voters.length > 1;
  }

  #checkChunk({ snapshotIndex, snapshotTerm, chunk, transferId }: SnapshotChunk): void {
    const { member, fail } = this.#watched;
    const term = member.raft.termAt(snapshotIndex) ?? snapshotTerm;
    if (snapshotIndex > member.appliedIndex || term !== snapshotTerm) {
      const truth = `it has applied ${member.appliedIndex} entries, and that entry has term ${term}`;
      fail(
        "snapshot-mislabelled",
        `its snapshot claims to end at entry ${snapshotIndex} of term ${snapshotTerm}; ${truth}`,
      );
    }
    if (chunk >= (this.#acknowledged.get(transferId) ?? 0) + chunksInFlightMax) {
      fail("snapshot-floods-link", `it sent more than ${chunksInFlightMax} snapshot chunks without an acknowledgement`);
    }
  }

  /** The next leader continues from the stored time, so a renewal must have reset it. */
  #checkRenewed(leaseId: LeaseId): void {
    const stored = this.#watched.backend.get("lease", bytesOfId(leaseId));
    if (stored === undefined) return;
    const { remainingTtlSeconds, ttlSeconds } = decodeLease(stored);
    if (remainingTtlSeconds === 0 || remainingTtlSeconds >= ttlSeconds) return;
    const text = `it renewed lease ${leaseId} for ${ttlSeconds} s, but its checkpoint leaves ${remainingTtlSeconds} s`;
    this.#watched.fail("renewal-not-replicated", text);
  }
}

function readsLinearizably(request: Request | TxnRequest["success"][number]): boolean {
  if (request.type === "txn") return request.success.some(readsLinearizably) || request.failure.some(readsLinearizably);
  if (request.type === "range") return !request.serializable;
  return request.type === "leaseTimeToLive" || (request.type === "memberList" && request.linearizable);
}

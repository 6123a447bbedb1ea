/*
 * Client requests to transfer leadership. Each waits until the target leads, or until the leader has given up the
 * transfer.
 * Source: etcd v3 API, Maintenance, MoveLeader; Raft thesis §3.10.
 */
import type { MemberConfig } from "../config.ts";
import type { MemberId, RequestId } from "../ids.ts";
import type { Raft } from "../raft/raft.ts";
import { noRevision, type Outbox } from "./outbox.ts";

interface Transfer {
  readonly requestId: RequestId;
  readonly targetId: MemberId;
  readonly startedMs: number;
}

export class LeadershipTransfers {
  readonly #raft: Raft;
  readonly #outbox: Outbox;
  readonly #config: MemberConfig;
  /** At most `proposalsMax` requests, each for at most `requestTimeoutMs`. */
  #waiting: Transfer[] = [];

  constructor(options: { readonly raft: Raft; readonly outbox: Outbox; readonly config: MemberConfig }) {
    this.#raft = options.raft;
    this.#outbox = options.outbox;
    this.#config = options.config;
  }

  /** Returns why this member cannot transfer its leadership to the target now. */
  refusalOf(targetId: MemberId): "notLeader" | "badLeaderTransferee" | undefined {
    if (this.#raft.role !== "leader") return "notLeader";
    return this.#raft.configuration.voters.includes(targetId) ? undefined : "badLeaderTransferee";
  }

  start(requestId: RequestId, targetId: MemberId, nowMs: number): void {
    const refusal = this.refusalOf(targetId);
    if (refusal !== undefined) this.#outbox.refuse(requestId, refusal);
    else if (this.#waiting.length >= this.#config.proposalsMax) this.#outbox.refuse(requestId, "tooManyRequests");
    else {
      this.#raft.transferLeadership(targetId);
      this.#waiting.push({ requestId, targetId, startedMs: nowMs });
      this.settle(nowMs);
    }
  }

  /** Answers the requests whose result is known. Called after each change of the leader and once a tick. */
  settle(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    this.#waiting = this.#waiting.filter((transfer) => !this.#isSettled(transfer, nowMs));
  }

  #isSettled({ requestId, targetId, startedMs }: Transfer, nowMs: number): boolean {
    const { leaderId, id, transferee } = this.#raft;
    if (leaderId === targetId) {
      this.#outbox.answer(requestId, noRevision, { type: "moveLeader" });
      return true;
    }
    const isUnderWay = leaderId === undefined || (leaderId === id && transferee === targetId);
    if (isUnderWay && nowMs - startedMs < this.#config.requestTimeoutMs) return false;
    this.#outbox.refuse(requestId, "timedOutLeaderTransfer");
    return true;
  }
}

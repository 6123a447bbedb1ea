/*
 * Runs the reads of one member in slices. However many writes and compactions happen meanwhile, the answer must show the
 * state at which the read began.
 */

import {
  assert,
  clusterIdOf,
  memberIdOf,
  type Request,
  type RequestId,
  requestIdOf,
  textOfBytes,
} from "../../../../core/index.ts";
import { type BackgroundWork, LeaseQueries, LongReads, Outbox } from "../../../../core/store-only.ts";
import { firstDifference } from "../../../../scenarios/first-difference.ts";
import { type KvState, keysOfLease } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { MemberView } from "../context.ts";
import { isPage, type KeyRead } from "../operations.ts";
import { idOfLease } from "../requests.ts";
import { checkAnswerFits } from "./answer-limit.ts";
import { checkRead } from "./answers.ts";
import { expectSame, fail } from "./expect.ts";

export const outboxOf = ({ budget, machine }: MemberView): Outbox =>
  new Outbox({ clusterId: clusterIdOf(1n), memberId: memberIdOf(1n), term: () => machine.appliedTerm, budget });

export class Reads {
  readonly #member: MemberView;
  readonly #outbox: Outbox;
  readonly #longReads: LongReads;
  readonly #leaseQueries: LeaseQueries;
  readonly #unanswered = new Map<RequestId, { readonly read: KeyRead; kv: KvState }>();
  #lastId = 0;

  constructor(member: MemberView) {
    this.#member = member;
    this.#outbox = outboxOf(member);
    this.#leaseQueries = new LeaseQueries(member.machine);
    this.#longReads = new LongReads({
      machine: member.machine,
      outbox: this.#outbox,
      budget: member.budget,
      answerMemory: member.answerMemory,
      config: member.config,
    });
  }

  get background(): BackgroundWork {
    return this.#leaseQueries.work;
  }

  get isBusy(): boolean {
    return this.#unanswered.size + this.#leaseQueries.work.size > 0;
  }

  begin(read: KeyRead, request: Request): void {
    const { machine, state, run } = this.#member;
    assert(
      request.type === "range" || request.type === "txn" || request.type === "hashKv",
      "a read of keys has such a request",
    );
    if (request.type === "range" && request.rangeEnd === undefined) {
      checkRead(this.#member, read, state.kv, machine.range(request));
      return;
    }
    const requestId = requestIdOf(++this.#lastId);
    this.#unanswered.set(requestId, { read, kv: state.kv });
    this.#longReads.serve({ requestId, request, credential: undefined, startedMs: run.nowMs });
    this.#checkAnswers();
  }

  /** The answer must list the keys that the lease had after one of the entries between the call and the answer. */
  beginLeaseKeys(lease: string): void {
    const { machine, cluster, run } = this.#member;
    const firstIndex = machine.appliedIndex;
    const keysAt = (index: number): string[] => keysOfLease(cluster.log.stateAt(index).kv, lease);
    this.#leaseQueries.read({ leaseId: idOfLease(lease), keys: true }, run.nowMs, (answer) => {
      if (answer === undefined) return;
      const actual = answer.keys.map(textOfBytes);
      let index: number = machine.appliedIndex;
      while (index > firstIndex && firstDifference(keysAt(index), actual) !== undefined) index -= 1;
      expectSame(this.#member, "wrong-answer", { of: `the keys of lease ${lease}`, expected: keysAt(index), actual });
    });
  }

  abandonOldest(): void {
    const [oldest] = this.#unanswered.keys();
    if (oldest === undefined) return;
    this.#unanswered.delete(oldest);
    this.#longReads.clientGone(oldest);
  }

  /** Gives the reads the slices of one step, and checks the answers. */
  advance(): void {
    this.#longReads.advance();
    for (const ready of this.#longReads.takeReady()) {
      // A read that had to wait begins again.
      this.#waiting(ready.requestId).kv = this.#member.state.kv;
      this.#longReads.serve(ready);
    }
    this.#checkAnswers();
  }

  #checkAnswers(): void {
    for (const output of this.#outbox.take()) {
      if (output.type !== "reply") continue;
      const { requestId, reply } = output;
      const { read, kv } = this.#waiting(requestId);
      this.#unanswered.delete(requestId);
      if (read.op !== "filteredRange" || !isPage(read)) checkAnswerFits(this.#member, reply);
      checkRead(
        this.#member,
        read,
        kv,
        reply.ok ? { ok: true, revision: reply.header.revision, answer: reply.answer } : reply,
      );
    }
  }

  #waiting(requestId: RequestId): { readonly read: KeyRead; kv: KvState } {
    return (
      this.#unanswered.get(requestId) ??
      fail(this.#member, "wrong-answer", `read ${requestId} is served, but no client waits for it`)
    );
  }
}

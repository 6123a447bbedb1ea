/*
 * What one client has seen of the store. Fills in the placeholders of a plan. The observed state may be out of date; a
 * compare that fails for this reason is as useful a test as one that succeeds.
 */

import { unreachable } from "../../../core/index.ts";
import {
  type CompareOperation,
  type EtcdOperation,
  type HistoryKeyValue,
  isKv,
  type KvOperation,
  type Operation,
  type OperationAnswer,
} from "../../history/history.ts";
import type { LastSeen, PlannedCompare, PlannedKvOperation, PlannedOperation } from "../../plan/plan.ts";
import type { StoreRequest } from "../../workloads/index.ts";
import { EarlierOutputs } from "../../workloads/model/earlier-outputs.ts";

interface Seen {
  /** Header revision of the reply. Older replies do not replace newer ones. */
  readonly atRevision: number;
  /** 0: the key did not exist. */
  readonly modRevision: number;
  readonly version: number;
  readonly value: string;
}
const absentAt = (atRevision: number): Seen => ({ atRevision, modRevision: 0, version: 0, value: "" });
const neverSeen = absentAt(0);

export class ObservedState {
  /** Highest header revision of all replies so far; 0 before the first. */
  #newestRevision = 0;
  readonly #keys = new Map<string, Seen>();
  readonly #outputs = new EarlierOutputs();

  // ---- filling in ----------------------------------------------------------------------------------------------

  /** Returns the operation with its placeholders filled in. Revisions are at least 1. */
  resolve(planned: Exclude<PlannedOperation, StoreRequest>): EtcdOperation;
  resolve(planned: PlannedOperation): Operation;
  resolve(planned: PlannedOperation): Operation {
    if (planned.op === "invoke") return this.#outputs.resolve(planned);
    if (planned.op !== "compact") return isKv(planned) ? this.#resolveKv(planned) : planned;
    const revision = this.#back(planned.revisionBack);
    return planned.physical === true ? { op: "compact", revision, physical: true } : { op: "compact", revision };
  }

  #resolveKv(planned: PlannedKvOperation): KvOperation {
    switch (planned.op) {
      case "range": {
        if (!("revisionBack" in planned)) return planned;
        const { revisionBack, ...range } = planned;
        return Object.assign(range, { revision: this.#back(revisionBack) });
      }
      case "txn":
        return {
          op: "txn",
          compares: planned.compares.map((compare) => this.#resolveCompare(compare)),
          success: planned.success.map((inner) => this.#resolveKv(inner)),
          failure: planned.failure.map((inner) => this.#resolveKv(inner)),
        };
      case "put":
      case "deleteRange":
        return planned;
      default:
        return unreachable(planned);
    }
  }

  #resolveCompare(planned: PlannedCompare): CompareOperation {
    const { target, result, key, rangeEnd } = planned;
    const operand = typeof planned.operand === "object" ? this.#lastSeen(key, planned.operand) : planned.operand;
    return rangeEnd === undefined ? { target, result, key, operand } : { target, result, key, rangeEnd, operand };
  }

  #lastSeen(key: string, what: LastSeen): number | string {
    const seen = this.#keys.get(key) ?? neverSeen;
    return what.lastSeen === "mod" ? seen.modRevision : seen[what.lastSeen];
  }

  #back(revisions: number): number {
    return Math.max(1, this.#newestRevision - revisions);
  }

  // ---- learning ------------------------------------------------------------------------------------------------

  /** Records the reply to a successful operation. */
  learn(operation: Operation, answer: OperationAnswer, revision: number): void {
    this.learnRevision(revision);
    if (operation.op === "invoke" && answer.op === "invoke") this.#outputs.learn(operation, answer.output);
    else this.#learnAnswer(operation, answer, revision);
  }

  learnRevision(revision: number): void {
    if (revision > this.#newestRevision) this.#newestRevision = revision;
  }

  #learnAnswer(operation: Operation, answer: OperationAnswer, revision: number): void {
    if (operation.op === "put") {
      const before = this.#keys.get(operation.key) ?? neverSeen;
      const { key, value } = operation;
      this.#record(key, { atRevision: revision, modRevision: revision, version: before.version + 1, value });
    } else if (operation.op === "deleteRange" && operation.rangeEnd === undefined) {
      this.#record(operation.key, absentAt(revision));
    } else if (operation.op === "range" && answer.op === "range" && operation.revision === undefined) {
      for (const keyValue of answer.kvs) this.#recordKeyValue(keyValue, revision, operation.keysOnly === true);
      const absent = answer.kvs.length === 0 && operation.countOnly !== true && operation.rangeEnd === undefined;
      if (absent) this.#record(operation.key, absentAt(revision));
    } else if (operation.op === "txn" && answer.op === "txn") {
      const branch = answer.succeeded ? operation.success : operation.failure;
      for (const [position, inner] of branch.entries()) {
        const body = answer.responses[position];
        if (body !== undefined) this.#learnAnswer(inner, body, revision);
      }
    }
  }

  #recordKeyValue(keyValue: HistoryKeyValue, revision: number, keysOnly: boolean): void {
    const { key, modRevision, version } = keyValue;
    const before = this.#keys.get(key);
    const value = !keysOnly ? keyValue.value : before?.modRevision === modRevision ? before.value : "";
    this.#record(key, { atRevision: revision, modRevision, version, value });
  }

  #record(key: string, seen: Seen): void {
    const before = this.#keys.get(key);
    if (before === undefined || before.atRevision <= seen.atRevision) this.#keys.set(key, seen);
  }
}

/*
 * Carries the calls of a plan to one node of a store.
 */

import type { OperationAnswer } from "../../history/history.ts";
import type { MemberClient, OperationResult } from "../../run/clients/member-client.ts";
import { isOfStore, workloadOf } from "../../workloads/index.ts";
import { isOfRegister } from "../../workloads/registers/calls.ts";
import type { Refusal } from "../../workloads/workload.ts";
import type { StoreCall, StoreResult } from "./store-calls.ts";

/** @param keyOf returns the store's name for a key or a list of the plan */
export function storeClient(call: StoreCall, node: number, keyOf = (key: string) => key): MemberClient {
  return {
    perform(operation, done) {
      const workload = workloadOf(operation);
      if (workload === undefined || !(isOfStore(operation) || isOfRegister(operation))) return unsupported();
      const { method, args, answerOf } = workload.invocationOf(operation, keyOf);
      return call(method, node, args, (result) => done(resultOf(method, result, answerOf)));
    },
    call: unsupported,
    keepAlive: unsupported,
    watch: unsupported,
  };
}

function unsupported(): never {
  throw new Error("a plan for a store has only the calls of its file");
}

function resultOf<Value>(
  method: string,
  result: StoreResult<Value>,
  answerOf: (value: Value) => OperationAnswer | Refusal,
): OperationResult {
  if ("value" in result) {
    const answer = answerOf(result.value);
    return "op" in answer
      ? { type: "answer", answer }
      : { type: "status", code: method, text: answer.refusal, ...(!answer.isUncertain && { isNotDone: true }) };
  }
  const { in: code, message: text, isNotDone } = result.error;
  return { type: "status", code, text, ...(isNotDone && { isNotDone }) };
}

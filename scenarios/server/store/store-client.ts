/*
 * Carries the calls of a plan to one node of a store: a range of one key becomes `read`, a put `write`, and a
 * transaction `compareAndSet`. The answers have no revisions, so the checks compare only values.
 */
import { compareAndSetAnswer, foundAnswer } from "../../check/formats/foreign.ts";
import type { MemberClient, OperationResult } from "../../drive/member-client.ts";
import type { OperationAnswer } from "../../history/history.ts";
import type { StoreCall, StoreResult } from "./store-calls.ts";
import type { ArgsOf, StoreMethod, ValueOf } from "./store-functions.ts";

/** Stands for the empty value of a client that has seen none, which many stores would take for a missing key. */
const neverWritten = "none";
const staleAnswer: OperationAnswer = { op: "txn", succeeded: false, isStale: true, responses: [] };

/** @param keyOf returns the store's name for a key or a list of the plan */
export function storeClient(call: StoreCall, node: number, keyOf = (key: string) => key): MemberClient {
  return {
    perform(operation, done) {
      const ask = <Name extends StoreMethod>(
        method: Name,
        args: ArgsOf<Name>,
        answerOf: (value: ValueOf<Name>) => OperationAnswer,
      ) => call(method, node, args, (result) => done(resultOf(result, answerOf)));
      switch (operation.op) {
        case "range":
          return ask("read", [keyOf(operation.key)], (value) => foundAnswer(operation.key, value));
        case "put":
          return ask("write", [keyOf(operation.key), operation.value], () => ({ op: "put" }));
        case "txn": {
          const [[compare], [put]] = [operation.compares, operation.success];
          if (put?.op !== "put") return unsupported();
          const expected = compare?.target === "value" ? String(compare.operand) || neverWritten : undefined;
          return ask("compareAndSet", [keyOf(put.key), expected, put.value], (result) =>
            result === "stale" ? staleAnswer : compareAndSetAnswer(result),
          );
        }
        case "append":
          return ask("append", [keyOf(operation.list), operation.item], (connection) => ({ op: "append", connection }));
        case "readAll":
          return ask("readAll", [keyOf(operation.list)], (items) => ({ op: "readAll", items }));
        default:
          // The calls of etcd's API.
          return unsupported();
      }
    },
    call: unsupported,
    keepAlive: unsupported,
    watch: unsupported,
  };
}

function unsupported(): never {
  throw new Error("a plan for a store has only the calls of its file");
}

function resultOf<Value>(result: StoreResult<Value>, answerOf: (value: Value) => OperationAnswer): OperationResult {
  if ("value" in result) return { type: "answer", answer: answerOf(result.value) };
  const { in: code, message: text, isNotDone } = result.error;
  return { type: "status", code, text, ...(isNotDone && { isNotDone }) };
}

/*
 * Carries the calls of a plan to one node of a store: a range of one key becomes `read`, a put `write`, and a
 * transaction `compareAndSet`. The answers have no revisions, so the checks compare only values.
 */
import {
  type Answer,
  bytesOfText,
  clusterIdOf,
  memberIdOf,
  noLease,
  revisionOf,
  termOf,
  textOfBytes,
} from "../../../core/index.ts";
import type { CallResult, MemberClient } from "../../drive/member-client.ts";
import { unreported } from "../../history/operations.ts";
import type { StoreCall, StoreResult } from "./store-calls.ts";

const revision = revisionOf(unreported);
const header = { clusterId: clusterIdOf(0n), memberId: memberIdOf(0n), revision, raftTerm: termOf(0) };
const putAnswer = { type: "put", prevKv: undefined } as const;
/** Stands for the empty value of a client that has seen none, which many stores would take for a missing key. */
const neverWritten = "none";

/** @param keyOf returns the store's key for a key of the plan */
export function storeClient(call: StoreCall, node: number, keyOf = (key: string) => key): MemberClient {
  return {
    call(request, _metadata, done) {
      const answering =
        <Value>(answerOf: (value: Value) => Answer) =>
        (result: StoreResult<Value>) =>
          done(resultOf(result, answerOf));
      if (request.type === "range") {
        const key = keyOf(textOfBytes(request.key));
        return call(
          "read",
          node,
          [key],
          answering((value) => rangeAnswer(request.key, value)),
        );
      }
      const put = request.type === "txn" ? request.success[0] : request;
      if (put?.type !== "put") return unsupported();
      const [key, value] = [keyOf(textOfBytes(put.key)), textOfBytes(put.value)];
      if (request.type !== "txn")
        return call(
          "write",
          node,
          [key, value],
          answering(() => putAnswer),
        );
      const operand = request.compares[0]?.operand;
      const expected = operand?.target === "value" ? textOfBytes(operand.value) || neverWritten : undefined;
      return call("compareAndSet", node, [key, expected, value], answering(txnAnswer));
    },
    keepAlive: unsupported,
    watch: unsupported,
  };
}

function unsupported(): never {
  throw new Error("a plan for a store has only reads, writes and compare-and-sets");
}

function resultOf<Value>(result: StoreResult<Value>, answerOf: (value: Value) => Answer): CallResult {
  if ("value" in result) return { type: "reply", reply: { ok: true, header, answer: answerOf(result.value) } };
  const { in: code, message: text, isNotDone } = result.error;
  return { type: "status", code, text, ...(isNotDone && { isNotDone }) };
}

const txnAnswer = (succeeded: boolean): Answer => ({
  type: "txn",
  succeeded,
  responses: succeeded ? [{ revision, answer: putAnswer }] : [],
});

function rangeAnswer(key: Uint8Array, value: string | undefined): Answer {
  const unknown = { createRevision: revision, modRevision: revision, version: unreported, lease: noLease };
  const keyValues = value === undefined ? [] : [{ key, value: bytesOfText(value), ...unknown }];
  return { type: "range", keyValues, count: keyValues.length, more: false };
}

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
  type Request,
  revisionOf,
  termOf,
  textOfBytes,
} from "../../../../core/index.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import type { CallResult, Pending } from "../../../client/client.ts";
import type { PlanClient } from "../../../client/with-callbacks.ts";
import type { HostResult } from "./host/host.ts";
import type { StoreProcess } from "./store-process.ts";

const revision = revisionOf(unreported);
const header = { clusterId: clusterIdOf(0n), memberId: memberIdOf(0n), revision, raftTerm: termOf(0) };
const putAnswer = { type: "put", prevKv: undefined } as const;
/** Stands for the empty value of a client that has seen none, which many stores would take for a missing key. */
const neverWritten = "none";

/** @param keyOf returns the store's key for a key of the plan */
export function storeClient(host: StoreProcess, node: number, keyOf: (key: string) => string): PlanClient {
  const call = (request: Request): Pending<CallResult> => {
    if (request.type === "range") {
      return answering(host, host.send("read", node, keyOf(textOfBytes(request.key))), (value) =>
        rangeAnswer(request.key, value),
      );
    }
    const put = request.type === "txn" ? request.success[0] : request;
    if (put?.type !== "put") return unsupported();
    const [key, value] = [keyOf(textOfBytes(put.key)), textOfBytes(put.value)];
    if (request.type !== "txn") return answering(host, host.send("write", node, key, value), () => putAnswer);
    const operand = request.compares[0]?.operand;
    const expected = operand?.target === "value" ? textOfBytes(operand.value) || neverWritten : undefined;
    return answering(host, host.send("compareAndSet", node, key, expected, value), (succeeded) => ({
      type: "txn",
      succeeded,
      responses: succeeded ? [{ revision, answer: putAnswer }] : [],
    }));
  };
  return { call, keepAlive: unsupported, watch: unsupported };
}

function unsupported(): never {
  throw new Error("a plan for a store has only reads, writes and compare-and-sets");
}

/** After a failure of the file, the result rejects. That ends the run. */
function answering<Value>(
  host: StoreProcess,
  { result, cancel }: Pending<HostResult<Value>>,
  answerOf: (value: Value) => Answer,
): Pending<CallResult> {
  const convert = (ended: HostResult<Value>): CallResult => {
    if (host.failure !== undefined) throw host.failure;
    if ("value" in ended) return { type: "reply", reply: { ok: true, header, answer: answerOf(ended.value) } };
    const { in: code, message: text, isNotDone } = ended.error;
    return { type: "status", code, text, ...(isNotDone && { isNotDone }) };
  };
  return { result: result.then(convert), cancel: () => cancel() };
}

function rangeAnswer(key: Uint8Array, value: string | undefined): Answer {
  const unknown = { createRevision: revision, modRevision: revision, version: unreported, lease: noLease };
  const keyValues = value === undefined ? [] : [{ key, value: bytesOfText(value), ...unknown }];
  return { type: "range", keyValues, count: keyValues.length, more: false };
}

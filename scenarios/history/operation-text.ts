/*
 * Requests, answers and watches of a history as one line of text each, for verdicts, timelines and pages. No program
 * parses these lines.
 */
import { firstWords } from "../../core/text.ts";
import { storeWorkloadOf } from "../workloads/index.ts";
import { staleCompare } from "../workloads/registers/calls.ts";
import { listShownMax, quoteBytes, quoteValue, valueBeside, withCutEnd } from "../workloads/texts.ts";
import { authText } from "./auth-text.ts";
import type {
  CompareOperation,
  HistoryKeyValue,
  Operation,
  OperationAnswer,
  ReturnEvent,
  WatchOpenEvent,
} from "./history.ts";
import { type Op, unreported } from "./operations.ts";

export { quoteBytes };

const requestShownMax = 120;

/** Names a call in a verdict, with the beginning of its request. Undefined stands for the expiry of a lease. */
export function opText(op: Op | undefined): string {
  if (op === undefined) return "the server";
  const request = operationText(op.step.source);
  return `call ${op.id} (${request.length > requestShownMax ? withCutEnd(firstWords(request, requestShownMax)) : request})`;
}

/** `"a"`, `["a", "b")`, `keys ≥ "a"`, `all keys`. */
function rangeText(range: { readonly key: string; readonly rangeEnd?: string }): string {
  if (range.rangeEnd === undefined) return quoteValue(range.key);
  if (range.rangeEnd === "\0") return range.key === "\0" ? "all keys" : `keys ≥ ${quoteValue(range.key)}`;
  return `[${quoteValue(range.key)}, ${quoteValue(range.rangeEnd)})`;
}

/** The request of a client. */
export function operationText(operation: Operation): string {
  switch (operation.op) {
    case "range":
      return [
        operation.countOnly ? "count" : "get",
        rangeText(operation),
        operation.revision === undefined ? "" : `at revision ${operation.revision}`,
        operation.serializable ? "serializable" : "",
        operation.keysOnly ? "keys only" : "",
        operation.limit ? `limit ${operation.limit}` : "",
        operation.sortTarget ? `by ${operation.sortTarget} ${operation.sortOrder ?? ""}` : "",
      ]
        .filter((word) => word !== "")
        .join(" ");
    case "put":
      return [
        `put ${quoteValue(operation.key)}`,
        operation.ignoreValue ? " keeping its value" : ` = ${quoteValue(operation.value)}`,
        operation.ignoreLease ? " keeping its lease" : "",
        operation.lease ? ` lease ${operation.lease}` : "",
      ].join("");
    case "deleteRange":
      return `delete ${rangeText(operation)}`;
    case "txn":
      return txnText(
        operation.compares.map(compareText),
        operation.success.map(operationText),
        operation.failure.map(operationText),
      );
    case "compact":
      return `compact ${operation.revision}`;
    case "leaseGrant":
      return `grant lease ${operation.lease}${operation.ttlSeconds === unreported ? "" : ` for ${operation.ttlSeconds} s`}`;
    case "leaseRevoke":
      return `revoke lease ${operation.lease}`;
    case "leaseKeepAlive":
      return `keep lease ${operation.lease} alive`;
    case "leaseTimeToLive":
      return `time to live of lease ${operation.lease}`;
    case "hashKv":
      return operation.revision > 0 ? `hash at revision ${operation.revision}` : "hash";
    case "look":
      return `look at ${operation.at}`;
    case "auth":
      return authText(operation);
    case "login":
      return `login of ${operation.user}`;
    default:
      // The calls that only store files have.
      return storeWorkloadOf(operation).requestText(operation);
  }
}

const comparesShownMax = 3;

/** Joins the texts of the parts of a transaction. Of many comparisons it shows only the first, to leave room for the writes. */
export function txnText(compares: readonly string[], success: readonly string[], failure: readonly string[]): string {
  const shown = compares.length > comparesShownMax ? [compares[0], `${compares.length - 1} more`] : compares;
  const opening = compares.length === 0 ? "txn" : `if ${shown.join(" and ")} then`;
  return `${opening} ${success.join("; ") || "nothing"}${failure.length > 0 ? ` else ${failure.join("; ")}` : ""}`;
}

const compareWords = { equal: "=", greater: ">", less: "<", notEqual: "≠" } as const;

export function compareText(compare: CompareOperation): string {
  const operand =
    typeof compare.operand === "string" && compare.target === "value" ? quoteValue(compare.operand) : compare.operand;
  return `${compare.target}(${rangeText(compare)}) ${compareWords[compare.result]} ${operand}`;
}

/**
 * Describes one key-value, without the numbers that its history does not record.
 *
 * @param other the key-value that it is compared with; the text then shows every difference between them
 */
export function kvText(kv: HistoryKeyValue | undefined, other?: HistoryKeyValue): string {
  if (kv === undefined) return "absent";
  const fields = kv.modRevision === unreported ? [] : [`mod ${kv.modRevision}`];
  if (kv.version !== unreported) fields.push(`version ${kv.version}`);
  if (other?.key === kv.key) {
    const isRecorded = kv.createRevision !== unreported && other.createRevision !== unreported;
    if (isRecorded && kv.createRevision !== other.createRevision) fields.push(`create ${kv.createRevision}`);
    if (kv.lease !== other.lease && kv.lease !== "" && other.lease !== "") fields.push(`lease ${kv.lease}`);
  }
  const numbers = fields.length === 0 ? "" : ` (${fields.join(", ")})`;
  const value = other === undefined ? quoteValue(kv.value) : valueBeside(kv.value, other.value);
  return `${quoteValue(kv.key)} = ${value}${numbers}`;
}

/** Joins the first few texts, and counts the others. */
export function listText(texts: readonly string[]): string {
  return texts.length <= listShownMax
    ? texts.join(", ")
    : `${texts.slice(0, listShownMax).join(", ")}, … ${texts.length - listShownMax} more`;
}

/** The body of an accepted answer. */
export function answerText(answer: OperationAnswer): string {
  switch (answer.op) {
    case "range":
      return answer.kvs.length === 0
        ? answer.count === 0
          ? "nothing"
          : `count ${answer.count}`
        : `${listText(answer.kvs.map((kv) => kvText(kv)))}${answer.more ? ` of ${answer.count}` : ""}`;
    case "put":
      return answer.prevKv === undefined ? "done" : `done, was ${kvText(answer.prevKv)}`;
    case "deleteRange":
      return answer.deleted === unreported ? "done" : `deleted ${answer.deleted}`;
    case "txn":
      if (answer.isStale) return staleCompare;
      return `${answer.succeeded ? "then" : "else"}: ${answer.responses.length === 0 ? "nothing" : listText(answer.responses.map(answerText))}`;
    case "compact":
    case "leaseRevoke":
      return "done";
    case "leaseGrant":
      return `lease ${answer.lease}${answer.ttlSeconds === unreported ? "" : `, ${answer.ttlSeconds} s`}`;
    case "leaseKeepAlive":
      return answer.ttlSeconds === 0 ? "unknown or expired" : `${answer.ttlSeconds} s`;
    case "leaseTimeToLive":
      return answer.ttlSeconds === -1 ? "unknown" : `${answer.ttlSeconds} s of ${answer.grantedTtlSeconds} s`;
    case "hashKv":
      return `hash ${answer.hash} at revision ${answer.hashRevision}`;
    case "look":
      return "seen";
    case "auth":
      return "done";
    case "login":
      return "a token";
    default:
      // The calls that only store files have.
      return storeWorkloadOf(answer).answerText(answer);
  }
}

/** The answer to a call. Undefined: the run ended before it arrived. */
export function returnText(returned: ReturnEvent | undefined, answerLengthMax = Number.POSITIVE_INFINITY): string {
  if (returned === undefined) return "no answer before the run ended";
  if (returned.outcome === "ok") {
    const answer = answerText(returned.answer);
    // A cut must save more than it hides.
    const shown = answer.length < answerLengthMax + 10 ? answer : `${firstWords(answer, answerLengthMax)} …`;
    return `${shown}${returned.revision === unreported ? "" : ` · revision ${returned.revision}`}`;
  }
  return returned.outcome === "failed" ? `refused: ${returned.error}` : `unknown: ${returned.error}`;
}

/** The request that created a watch. */
export function watchText(open: WatchOpenEvent): string {
  return [
    `watch ${rangeText(open)}`,
    open.startRevision === undefined ? "from now" : `from revision ${open.startRevision}`,
    open.prevKv ? "with previous values" : "",
    open.noPut ? "no puts" : "",
    open.noDelete ? "no deletes" : "",
    open.resumes === undefined ? "" : `resuming watch ${open.resumes}`,
  ]
    .filter((word) => word !== "")
    .join(", ");
}

/*
 * Reduces an operation of the store to a condition and a change of one key, where this is exact.
 */

import { unreachable } from "../../../../core/index.ts";
import type { OperationAnswer } from "../../../history/history.ts";
import {
  type CompiledCompare,
  keepsLease,
  keepsValue,
  type Op,
  type Step,
  unreported,
} from "../../../history/operations.ts";
import { quoteKey } from "../../../workloads/texts.ts";
import { anyValue, type Change, type Condition, type KeyValue, noChange } from "./key-operation.ts";
import { valueText } from "./one-key.ts";

export interface Reduced {
  readonly before: Condition;
  readonly change: Change;
  /** The operation and its answer in a few words. */
  readonly text: string;
}

/** @returns undefined if the operation concerns several keys, leases, revisions or an order of values */
export function reduce(op: Op): Reduced | undefined {
  const { step, answer } = op;
  const key = quoteKey((step.source.op === "txn" ? step.source.compares[0]?.key : keyOf(step)) ?? "");
  switch (step.kind) {
    case "range": {
      if (!step.plain || answer?.op !== "range" || answer.kvs.length !== answer.count || answer.count > 1) {
        return undefined;
      }
      const value = answer.kvs[0]?.value;
      return { before: is(value), change: noChange, text: `get ${key} → ${valueText(value)}` };
    }
    case "put": {
      if (step.lease !== "0" || keepsValue(step) || keepsLease(step)) return undefined;
      const before = step.source.op === "put" && step.source.prevKv === true ? previous(answer) : anyValue;
      const text = `put ${key} ${valueText(step.value)}`;
      return { before, change: { type: "set", value: step.value }, text };
    }
    case "delete":
      return step.high === step.low + 1 ? reduceDelete(answer, `delete ${key}`) : undefined;
    case "txn":
      return reduceTxn(step, answer, key);
    case "compact":
    case "grant":
    case "revoke":
    case "other":
      return undefined;
    default:
      return unreachable(step.kind);
  }
}

const keyOf = (step: Step): string => ("key" in step.source ? step.source.key : "");
const is = (value: KeyValue): Condition => ({ type: "is", value });
const isPresent: Condition = { type: "isNot", value: undefined };

/** The condition that follows from the previous key-value in the answer of a put. */
function previous(answer: OperationAnswer | undefined): Condition {
  return answer?.op === "put" ? is(answer.prevKv?.value) : anyValue;
}

function reduceDelete(answer: OperationAnswer | undefined, name: string): Reduced | undefined {
  const change: Change = { type: "set", value: undefined };
  if (answer === undefined) return { before: anyValue, change, text: name };
  if (answer.op !== "deleteRange" || answer.deleted > 1) return undefined;
  if (answer.deleted === unreported) return { before: anyValue, change, text: name };
  if (answer.deleted === 0) return { before: is(undefined), change: noChange, text: `${name} → 0 keys` };
  const shown = answer.prevKvs?.[0];
  return { before: shown === undefined ? isPresent : is(shown.value), change, text: `${name} → 1 key` };
}

/** Reduces a transaction that compares one key and then puts the same key, or does nothing. */
function reduceTxn({ txn }: Step, answer: OperationAnswer | undefined, key: string): Reduced | undefined {
  const [compare] = txn?.compares ?? [];
  const [put] = txn?.success ?? [];
  if (txn === undefined || compare === undefined || put === undefined) return undefined;
  const isSimple = txn.compares.length === 1 && txn.success.length === 1 && txn.failure.length === 0;
  if (!isSimple || put.kind !== "put" || put.lease !== "0" || put.low !== compare.low) return undefined;
  if (keepsValue(put) || keepsLease(put)) return undefined;
  if (put.source.op === "put" && put.source.prevKv === true) return undefined;
  const condition = conditionOf(compare);
  if (condition === undefined) return undefined;
  const expected = condition.type === "is" ? valueText(condition.value) : "any value";
  const text = `compare-and-set ${key} from ${expected} to ${valueText(put.value)}`;
  const change: Change = { type: "set", value: put.value };
  if (answer === undefined) return { before: condition, change, text };
  if (answer.op !== "txn" || answer.responses.length !== (answer.succeeded ? 1 : 0)) return undefined;
  if (answer.succeeded) return { before: condition, change, text: `${text} → done` };
  return { before: inverse(condition), change: noChange, text: `${text} → other value` };
}

type ValueCondition = Exclude<Condition, { readonly type: "any" }>;

const inverse = ({ type, value }: ValueCondition): Condition => ({ type: type === "is" ? "isNot" : "is", value });

/** An existing key has a revision ≥ 2 and a version ≥ 1. So a compare with 0 shows whether the key exists. */
function conditionOf({ low, high, source }: CompiledCompare): ValueCondition | undefined {
  if (high !== low + 1) return undefined;
  const { target, result, operand } = source;
  if (target === "value") return result === "equal" ? { type: "is", value: String(operand) } : undefined;
  if (target === "lease" || Number(operand) !== 0) return undefined;
  if (result === "equal") return { type: "is", value: undefined };
  return result === "less" ? undefined : { type: "isNot", value: undefined };
}

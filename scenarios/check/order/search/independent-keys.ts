/*
 * Checks recorded histories of other systems in which each operation concerns one key.
 */
import { compareText } from "../../../history/operations.ts";
import type { CheckResult } from "../../verdict.ts";
import { boundText, searchInTurn } from "./in-turn.ts";
import type { KeyValue } from "./key-operation.ts";
import { type DescribedOperation, OneKey } from "./one-key.ts";

export interface IndependentKeys {
  /** Value of every key before the first operation. */
  readonly initial: KeyValue;
  /** Number of calls, with those that had no effect and are not in `operations`. */
  readonly calls: number;
  /** Sorted by call. `key` is the text that names the key in verdicts. */
  readonly operations: readonly (DescribedOperation & { readonly key: string })[];
}

export function checkIndependentKeys(
  { initial, operations }: Pick<IndependentKeys, "initial" | "operations">,
  stepsMax: number,
): CheckResult {
  const byKey = new Map<string, OneKey>();
  for (const operation of operations) {
    let part = byKey.get(operation.key);
    if (part === undefined) {
      part = new OneKey(operation.key, initial);
      byKey.set(operation.key, part);
    }
    part.operations.push(operation);
  }
  const parts = [...byKey.values()].sort((a, b) => compareText(a.name, b.name));
  const base = { name: "linearizable", method: "search", judged: operations.length, violations: [] } as const;
  const found = searchInTurn(parts, stepsMax);
  if (found.type === "impossible") {
    const violation = found.part.violation();
    return { ...base, verdict: "violated", detail: violation.text, violations: [violation] };
  }
  if (found.type === "exhausted") {
    const detail = `found no order of the operations on ${found.part.name} ${boundText(found.bound, stepsMax)}`;
    return { ...base, verdict: "unknown", detail };
  }
  for (const [part, order] of found.orders) {
    if (part.isLegal(order)) continue;
    const detail = `the order found for ${part.name} failed its verification; this is a bug of the check`;
    return { ...base, verdict: "unknown", detail };
  }
  const where = parts.length === 1 ? "fit one legal order" : `on ${parts.length} keys fit one legal order for each key`;
  const detail = `${operations.length} operations ${where}, found by a search`;
  return { ...base, verdict: "holds", detail };
}

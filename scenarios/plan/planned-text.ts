/*
 * Describes a planned operation. Some of its values are known only when its client sends it.
 */
import { compareText, operationText, txnText } from "../history/operation-text.ts";
import type { PlannedCompare, PlannedOperation } from "./plan.ts";

export function plannedOperationText(operation: PlannedOperation): string {
  if (operation.op === "txn") {
    const { compares, success, failure } = operation;
    return txnText(
      compares.map(plannedCompareText),
      success.map(plannedOperationText),
      failure.map(plannedOperationText),
    );
  }
  if (!("revisionBack" in operation)) return operationText(operation);
  const revision = `the latest revision${operation.revisionBack === 0 ? "" : ` minus ${operation.revisionBack}`}`;
  return `${operation.op === "compact" ? "compact" : operationText(operation)} at ${revision}`;
}

function plannedCompareText({ operand, ...compare }: PlannedCompare): string {
  if (typeof operand !== "object") return compareText({ ...compare, operand });
  return compareText({ ...compare, operand: 0 }).replace(/0$/, "as last seen");
}

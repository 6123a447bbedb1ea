/*
 * Compares and sorts key-values of a history, as etcd does.
 */
import { unreachable } from "../../../core/index.ts";
import type { HistoryKeyValue, RangeOperation } from "../../history/history.ts";
import { type CompiledCompare, compareText, unreported } from "../../history/operations.ts";

/** Compares all fields that both sides contain. */
export function sameKv(a: HistoryKeyValue, b: HistoryKeyValue): boolean {
  return (
    sameNumber(a.modRevision, b.modRevision) &&
    a.value === b.value &&
    a.key === b.key &&
    sameNumber(a.version, b.version) &&
    sameNumber(a.createRevision, b.createRevision) &&
    sameLease(a.lease, b.lease)
  );
}

const sameNumber = (a: number, b: number): boolean => a === b || a === unreported || b === unreported;
const sameLease = (a: string, b: string): boolean => a === b || a === "" || b === "";

export function sameOptional(expected: HistoryKeyValue | undefined, actual: HistoryKeyValue | undefined): boolean {
  return expected === undefined || actual === undefined ? expected === actual : sameKv(expected, actual);
}

/** The numbers of a missing key are 0. Its value satisfies no compare. */
export function compareHolds(compare: CompiledCompare["source"], record: HistoryKeyValue | undefined): boolean {
  let order: number;
  switch (compare.target) {
    case "version":
      order = (record?.version ?? 0) - Number(compare.operand);
      break;
    case "create":
      order = (record?.createRevision ?? 0) - Number(compare.operand);
      break;
    case "mod":
      order = (record?.modRevision ?? 0) - Number(compare.operand);
      break;
    case "value":
      if (record === undefined) return false;
      order = compareText(record.value, String(compare.operand));
      break;
    case "lease":
      order = compareLeases(record?.lease ?? "0", String(compare.operand));
      break;
    default:
      return unreachable(compare.target);
  }
  switch (compare.result) {
    case "equal":
      return order === 0;
    case "notEqual":
      return order !== 0;
    case "greater":
      return order > 0;
    case "less":
      return order < 0;
    default:
      return unreachable(compare.result);
  }
}

function compareLeases(a: string, b: string): number {
  if (a === b) return 0;
  return BigInt(a) < BigInt(b) ? -1 : 1;
}

export function compareBy(
  target: NonNullable<RangeOperation["sortTarget"]>,
  a: HistoryKeyValue,
  b: HistoryKeyValue,
): number {
  switch (target) {
    case "key":
      return compareText(a.key, b.key);
    case "version":
      return a.version - b.version;
    case "create":
      return a.createRevision - b.createRevision;
    case "mod":
      return a.modRevision - b.modRevision;
    case "value":
      return compareText(a.value, b.value);
    default:
      return unreachable(target);
  }
}

/*
 * Gives a store with lists its appends and reads. They take the place of a plan's writes and gets, so every load and
 * every topic of a search also tests lists.
 */
import { isOfList } from "../../history/history.ts";
import type { Plan, PlannedCall, PlannedOperation } from "../../plan/plan.ts";
import { hasKeys, listPromisesOf, type StoreFacts } from "./facts.ts";

const listCount = 3;
/** A store that also has keys gives its lists one of this many calls. */
const callsPerListCall = 4;

/** Returns undefined for a call that stays with the keys. */
export function listOperationOf(
  { id, operation }: PlannedCall,
  { checks }: Plan,
  store: StoreFacts,
): PlannedOperation | undefined {
  if (!store.has.includes("append")) return undefined;
  const read = (list: string): PlannedOperation => ({ op: "readAll", list, ...listPromisesOf(store) });
  if (isOfList(operation)) return operation.op === "append" ? operation : read(operation.list);
  // A plan with this check is already fitted.
  if (hasKeys(store) && (checks.includes("lists") || id % callsPerListCall !== 0)) return undefined;
  const list = `list${id % listCount}`;
  // Items are short, because each read repeats all of them in the history.
  return operation.op === "range" ? read(list) : { op: "append", list, item: `i${id}` };
}

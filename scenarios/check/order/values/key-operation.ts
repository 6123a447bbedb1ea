/*
 * Operations on one key, reduced to what a search needs: what the answer shows about the value before the operation,
 * and how the operation changes the value.
 */

/** `undefined`: the key is absent. A number stands for a value that is only compared, and never appended to. */
export type KeyValue = string | number | undefined;

export type Condition =
  | { readonly type: "any" }
  | { readonly type: "is"; readonly value: KeyValue }
  | { readonly type: "isNot"; readonly value: KeyValue };

export type Change =
  | { readonly type: "none" }
  | { readonly type: "set"; readonly value: KeyValue }
  /** Only for keys that are never absent. */
  | { readonly type: "append"; readonly value: string };

export interface KeyOperation {
  readonly call: number;
  /** `never` of operations.ts: unknown outcome, so the operation may also have had no effect. */
  readonly ret: number;
  /**
   * The value that the operation found. An operation with an unknown outcome changes nothing if the condition is false.
   */
  readonly before: Condition;
  readonly change: Change;
}

export const anyValue: Condition = { type: "any" };
export const noChange: Change = { type: "none" };

/** Returns false if the operation cannot have found this value. */
export function fits(before: Condition, value: KeyValue): boolean {
  return before.type === "any" || (before.type === "is") === (before.value === value);
}

export function changed(change: Change, value: KeyValue): KeyValue {
  if (change.type === "none") return value;
  return change.type === "set" ? change.value : `${value ?? ""}${change.value}`;
}

/*
 * Checks a lock as a register: `:acquire` needs it free, and `:release` needs it held. As in Knossos, any process may
 * release it, and its holder cannot acquire it again.
 */
import { nil } from "../../history/text/edn-values.ts";
import { checkIndependentKeys } from "../order/values/independent-keys.ts";
import type { DescribedOperation } from "../order/values/one-key.ts";
import { type CheckResult, lackingResult } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";

const [free, held] = [0, 1];

export function checkMutex(calls: JepsenCalls, stepsMax: number): CheckResult {
  const acquires = (index: number): boolean => calls.name(index) === "acquire";
  const operationOf = (index: number): DescribedOperation => ({
    ...{ id: calls.id(index), call: calls.call(index), ret: calls.ret(index) },
    text: `${calls.name(index)} (${calls.place(index)})`,
    before: { type: "is", value: acquires(index) ? free : held },
    change: { type: "set", value: acquires(index) ? held : free },
  });
  const keys = Array.from(calls.byKey, ([key, group]) => {
    const made = group.filter((index) => calls.outcome(index) !== "fail");
    const name = key === nil ? "the lock" : `lock ${calls.values.text(key)}`;
    const grants = made.filter((index) => acquires(index) && calls.outcome(index) === "ok").length;
    return { name, grants, size: made.length, operations: () => made.map(operationOf) };
  });
  const result = checkIndependentKeys(
    { initial: free, keys, textOf: (value) => (value === free ? "free" : "held") },
    stepsMax,
  );
  return result.verdict !== "holds" || keys.some(({ grants }) => grants > 1)
    ? result
    : lackingResult(result.name, "no lock was acquired twice, so it could not have had two holders");
}

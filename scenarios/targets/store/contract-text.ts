/*
 * Describes what the runs of a store file demand, for `faultline drill --probe`.
 */
import { isOnlySimulated, nodeChecks } from "../../run/checks/table.ts";
import { callMsOf } from "../../run/session/final.ts";
import { excepts } from "./contract.ts";
import type { StoreFacts } from "./facts.ts";
import { progressMsOf, startMsOf } from "./limits.ts";

/** @param promised the checks of its plans */
export function contractLinesOf(store: StoreFacts, promised: readonly string[]): string[] {
  const unstated = [!store.promises.includes("raft") && "raft", store.invariants === undefined && "own-invariants"];
  const checks = [...promised, ...nodeChecks.map(({ name }) => name)].filter(
    (name) => !excepts(store, name) && !unstated.includes(name),
  );
  const limits = Object.entries({ startMs: startMsOf(store), callMs: callMsOf(store.limits), ...store.limits });
  return [
    `checks: ${checks.map((name) => (isOnlySimulated(name) ? `${name} (only simulated)` : name)).join(", ")}`,
    `limits: ${limits.map((entry) => entry.join(" ")).join(", ")}; progress within ${progressMsOf(store)} ms`,
    ...Object.entries(store.except ?? {}).map(([name, reason]) => `except ${name}: ${reason}`),
  ];
}

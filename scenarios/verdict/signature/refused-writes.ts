/*
 * Recognizes a wrong read that shows the value of a write which the store had refused.
 */
import type { Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { refusedWriterOf } from "../../workloads/registers/refusals.ts";
import { traitsOfText } from "./traits.ts";

/** Several checks can reveal such a write. */
export const refusedWriteTraits = traitsOfText("a refused write takes effect");

/** The ids of a read of the violation, and of the refused write whose value it shows. No other call has written that value. */
export function refusedWriteOf(
  history: readonly HistoryEvent[],
  violation: Pick<Violation, "calls">,
): { readonly write: number; readonly read: number } | undefined {
  const returns = new Map(history.filter((event) => event.type === "return").map((event) => [event.id, event]));
  const writes = history
    .filter((event) => event.type === "call")
    .flatMap(({ id, atMs, operation: request }) => {
      if (request.op !== "put" && request.op !== "txn") return [];
      const returned = returns.get(id);
      const answer = returned?.outcome === "ok" ? returned.answer : undefined;
      return { id, atMs, request, answer, outcome: returned?.outcome ?? "unknown" };
    });
  for (const read of violation.calls) {
    const returned = returns.get(read);
    if (returned?.outcome !== "ok" || returned.answer.op !== "range") continue;
    const [found] = returned.answer.kvs;
    const write = found && refusedWriterOf(writes, found);
    if (write !== undefined && write.atMs <= returned.atMs) return { write: write.id, read };
  }
  return undefined;
}

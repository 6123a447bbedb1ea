/*
 * Recognizes a value that only refused calls have tried to store. A read of it proves that a refusal was wrong.
 */
import type { Call } from "../workload.ts";
import type { HistoryKeyValue, KvOperation } from "./calls.ts";

type Stored = Pick<HistoryKeyValue, "key" | "value">;
type Attempt = Pick<
  Call<KvOperation, { readonly op: string; readonly succeeded?: boolean }>,
  "request" | "answer" | "outcome"
>;

/** Whether the operation puts this value, in any branch. */
export const putsValue = (operation: KvOperation, stored: Stored): boolean =>
  operation.op === "txn"
    ? [...operation.success, ...operation.failure].some((inner) => putsValue(inner, stored))
    : operation.op === "put" && operation.key === stored.key && operation.value === stored.value;

/** The first call that has tried to store the value. Undefined if there is none, or if any such call may have done so. */
export function refusedWriterOf<Made extends Attempt>(calls: readonly Made[], stored: Stored): Made | undefined {
  const isRefused = ({ request, answer, outcome }: Attempt): boolean =>
    outcome === "failed" ||
    (request.op === "txn" && answer?.succeeded === false && !request.failure.some((it) => putsValue(it, stored)));
  const writers = calls.filter(({ request }) => putsValue(request, stored));
  return writers.every(isRefused) ? writers[0] : undefined;
}

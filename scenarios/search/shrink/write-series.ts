/*
 * Repeats successful writes of a run as one series. A smaller plan thus gets the data of the parts that it lacks.
 */
import type { Plan, PlannedCall } from "../../plan/plan.ts";
import { acknowledgedWritesOf } from "../../verdict/signature/halts.ts";
import { type FailedPlan, idsOf, loadOf } from "./failed-plan.ts";
import { callIdOf, homesOf, isLarge, keyOf } from "./plan-parts.ts";
import { callsOf } from "./shrink-plan.ts";
import { delayed, leaderAt } from "./time-cuts.ts";

/** The planned writes of the fault phase that have succeeded, in the order of their answers and with their real times. */
export function writesOf({ plan, failure }: FailedPlan): PlannedCall[] {
  const calls = new Map(callsOf(plan.clients).map((call) => [call.id, call]));
  return acknowledgedWritesOf(failure.history).flatMap(({ id, atMs }) => {
    const call = calls.get(id);
    return call !== undefined && call.atMs < plan.phases.safetyMs ? { ...call, atMs } : [];
  });
}

/** The writes that are no evidence. Large ones come first. Those to a key of the evidence could cover the harm, and come last. */
export function spareWritesOf(failed: FailedPlan): PlannedCall[] {
  const load = new Set(idsOf(loadOf(failed)));
  const writes = writesOf(failed);
  const harmed = writes.filter((call) => !load.has(callIdOf(call))).map(({ operation }) => keyOf(operation));
  const rankOf = ({ operation }: PlannedCall): number =>
    harmed.includes(keyOf(operation)) ? 1 : -Number(isLarge(operation));
  return writes.filter((call) => load.has(callIdOf(call))).sort((a, b) => rankOf(a) - rankOf(b));
}

/** Inserts a time in which a new client makes these calls one after the other. It begins at the leader of that time. */
export function withSeries(plan: Plan, calls: readonly PlannedCall[], atMs: number, failed: FailedPlan): Plan {
  if (calls.length === 0) return plan;
  const leader = leaderAt(atMs, failed.failure);
  const later = delayed(plan, calls.length * writeMsOf(failed), atMs);
  const writer = {
    client: 1 + Math.max(0, ...plan.clients.map(({ client }) => client)),
    home: leader === undefined ? 0 : Math.max(0, homesOf(plan, failed.failure).indexOf(leader)),
    timeoutMs: Math.max(...failed.plan.clients.map(({ timeoutMs }) => timeoutMs)),
    failover: true,
    calls: calls.map((call) => ({ ...call, atMs })),
  };
  return { ...later, clients: [...later.clients, writer] };
}

/** Somewhat more than the median time of a successful write. */
function writeMsOf({ failure: { history } }: FailedPlan): number {
  const returnedMs = new Map(history.flatMap((it) => (it.type === "return" ? [[it.id, it.atMs]] : [])));
  const durationsMs = acknowledgedWritesOf(history).map(({ id, atMs }) => (returnedMs.get(id) ?? atMs) - atMs);
  return 5 + Math.ceil(1.25 * (durationsMs.sort((a, b) => a - b)[durationsMs.length >> 1] ?? 0));
}

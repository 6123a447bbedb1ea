/*
 * Rebuilds a failure of a store that names no call, such as a halt. Its load is often only bulk: enough writes for a
 * snapshot, and then enough to fill the queues of a node that hangs. Its faults often only let a node fall behind, or lose
 * the lead. Cuts seldom find that, because each cut of a tangled plan changes its elections.
 *
 * A rebuilt plan cuts off one node while one client writes. Other nodes then get to lead, which shows a broken
 * follower without further calls.
 */
import type { PlannedFault } from "../../plan/faults.ts";
import type { Plan, PlannedCall } from "../../plan/plan.ts";
import { provesProgress } from "../../workload/index.ts";
import { callIdOf, type Failure, type PartId, withoutParts } from "./plan-parts.ts";
import { callsOf, sizeOf } from "./shrink-plan.ts";
import { lagsOf } from "./simpler-faults.ts";
import type { Attempts, SmallestPlan } from "./smallest-plan.ts";
import { schedulesOf } from "./time-cuts.ts";

/** A halt can depend on the phase of a timer and on the winner of an election, so one run that holds proves little. */
const schedulesMax = 3;
/** More writes make each attempt slow, and no readable plan. */
const rounds = [
  { writes: 32, schedules: schedulesMax },
  { writes: 128, schedules: 1 },
];
/** About the time of one write. */
const writeMs = 50;
/** Time for an election, or for the timer of a snapshot. Like the limit for progress, it is longer for a slow store. */
const restMsOf = ({ phases }: Plan): number => phases.progressBoundMs >> 3;

export class BulkWrites {
  readonly #probes: ReadonlySet<PartId>;
  /** The plain writes of the first plan, also those that its run has not made. */
  readonly #writes: readonly PlannedCall[];

  /** @param probes the writes after the faults that must stay. Their client makes the other writes too */
  constructor({ clients }: Plan, probes: ReadonlySet<PartId>) {
    const all = callsOf(clients).filter((call) => provesProgress(call.operation) && !probes.has(callIdOf(call)));
    const plain = all.filter(({ operation }) => operation.op !== "txn");
    this.#probes = probes;
    this.#writes = plain.length > 0 ? plain : all;
  }

  /** Returns whether a rebuilt plan fails. It then has about as few writes as the failure needs. */
  *rebuild(smallest: SmallestPlan<Plan>, failure: Failure): Attempts<Plan, boolean> {
    const { plan } = smallest;
    const plans = rounds.flatMap(({ writes, schedules }) => {
      const lagging = this.#lagging(plan, failure, writes).filter((it) => sizeOf(it) < sizeOf(plan));
      return Array.from({ length: schedules }, (_, first) =>
        lagging.flatMap((it) => schedulesOf(it, { first, count: 1, timerMs: restMsOf(plan) })),
      ).flat();
    });
    if (!(yield* smallest.offer(...plans))) return false;
    yield* this.#bisect(smallest);
    return true;
  }

  /** One plan for each node, which misses all writes but the first. The others then get time for a snapshot. */
  #lagging(plan: Plan, failure: Failure, count: number): Plan[] {
    const isProbe = (call: PlannedCall): boolean => this.#probes.has(callIdOf(call));
    const writer = plan.clients.find(({ calls }) => calls.some(isProbe));
    if (writer === undefined) return [];
    const restMs = restMsOf(plan);
    const fromMs = restMs >> 3;
    const toMs = fromMs + count * writeMs + restMs;
    // The audit `restarts` needs no part of the plan, but comes too late for a lack of progress.
    const isEarly = ["no-progress", "majority-stuck"].includes(failure.violation?.rule ?? "");
    const deposal: PlannedFault[] = isEarly
      ? [{ atMs: toMs + restMs, fault: { fault: "isolate", target: "leader" } }]
      : [];
    const safetyMs = toMs + (isEarly ? 3 : 1) * restMs;
    const calls = [
      ...this.#writes.slice(0, count).map((call, turn) => ({ ...call, atMs: turn && fromMs + turn * writeMs })),
      ...writer.calls.filter(isProbe).map((call) => ({ ...call, atMs: call.atMs - plan.phases.safetyMs + safetyMs })),
    ];
    const audits = [...new Set([...(plan.audits ?? []), "restarts" as const])];
    const rebuilt = { ...plan, clients: [{ ...writer, calls }], audits, phases: { ...plan.phases, safetyMs } };
    return lagsOf(plan, failure, { fromMs, toMs }).map((faults) => ({ ...rebuilt, faults: [...faults, ...deposal] }));
  }

  /** It removes the last writes, so that the first ones still meet the cut. */
  *#bisect(smallest: SmallestPlan<Plan>): Attempts<Plan> {
    const load = callsOf(smallest.plan.clients)
      .map(callIdOf)
      .filter((id) => !this.#probes.has(id));
    for (let [tooFew, enough] = [0, load.length]; enough > tooFew + 1 + (enough >> 5); ) {
      const count = (tooFew + enough) >> 1;
      const fewer = withoutParts(smallest.plan, new Set(load.slice(count)));
      if (yield* smallest.offer(...schedulesOf(fewer, { count: schedulesMax, timerMs: restMsOf(smallest.plan) })))
        enough = count;
      else tooFew = count;
    }
  }
}

/*
 * Reduces the plan of a finding on real processes, and measures how often the result repeats. An attempt takes seconds
 * and may miss the bug by chance. So unlike the simulator's shrinker this one tries only a few large cuts.
 */
import { isRepair } from "../../../scenarios/plan/faults.ts";
import type { Plan, PlannedClient } from "../../../scenarios/plan/plan.ts";
import { checkPlan } from "../../../scenarios/plan/plan-format.ts";

export interface Reduction {
  readonly plan: Plan;
  /** Runs of that plan after it was chosen, and how many of them had the cause. */
  readonly repeats: { readonly failed: number; readonly of: number };
}

export interface Attempts {
  /** Runs the plan once. True if it fails with the same cause; undefined if it was interrupted. */
  readonly fails: (plan: Plan) => Promise<boolean | undefined>;
  /** Time that remains for this finding. */
  readonly leftMs: () => number;
}

const repeatsMax = 5;
/** Starting, settling and checking of one run. */
const overheadMs = 2_000;

/** Cuts the plan while there is time left for the repeats, and then repeats it. */
export async function reduce(given: Plan, { fails, leftMs }: Attempts): Promise<Reduction> {
  let plan = given;
  const hasTimeToCut = (): boolean => leftMs() > (repeatsMax + 1) * (plan.phases.safetyMs + overheadMs);
  for (const cut of cutsOf(given)) {
    while (hasTimeToCut()) {
      const smaller = cut(plan);
      if (partsOf(smaller) >= partsOf(plan) || !checkPlan(smaller).ok || !(await fails(smaller))) break;
      plan = smaller;
    }
  }
  const repeats = { failed: 0, of: 0 };
  while (repeats.of < repeatsMax && leftMs() > 0) {
    const hasFailed = await fails(plan);
    if (hasFailed === undefined) break;
    repeats.of += 1;
    if (hasFailed) repeats.failed += 1;
  }
  return { plan, repeats };
}

const callsOf = (plan: Plan): number => plan.clients.reduce((sum, { calls }) => sum + calls.length, 0);
const partsOf = (plan: Plan): number => plan.faults.length + plan.watches.length + callsOf(plan);

/** The size of a plan in words. */
export const sizeText = (plan: Plan): string =>
  `${plan.phases.safetyMs} ms, ${plan.faults.length} faults, ${callsOf(plan)} calls, ${plan.watches.length} watchers`;

/** Each cut is applied again as long as the plan still fails. */
function cutsOf({ faults, clients }: Plan): readonly ((plan: Plan) => Plan)[] {
  const faultKinds = new Set(faults.filter(({ fault }) => !isRepair(fault)).map(({ fault }) => fault.fault));
  const operations = new Set(clients.flatMap(({ calls }) => calls.map(({ operation }) => operation.op)));
  return [
    (plan) => ({ ...plan, faults: [] }),
    firstHalf,
    ...[...faultKinds].map((kind) => (plan: Plan) => ({
      ...plan,
      faults: plan.faults.filter(({ fault }) => fault.fault !== kind),
    })),
    (plan) => ({ ...plan, watches: plan.watches.slice(0, plan.watches.length >> 1) }),
    (plan) => ({ ...plan, watches: plan.watches.slice((plan.watches.length + 1) >> 1) }),
    ...[...operations].map((op) => (plan: Plan) => withCalls(plan, ({ operation }) => operation.op !== op)),
    (plan) => withCalls(plan, (_, position) => position % 2 === 0),
  ];
}

/** Keeps the calls after the fault phase in any case, because they prove progress. */
function withCalls(plan: Plan, keeps: (call: PlannedClient["calls"][number], position: number) => boolean): Plan {
  const clients = plan.clients.map((client) => ({
    ...client,
    calls: client.calls.filter((call, position) => call.atMs >= plan.phases.safetyMs || keeps(call, position)),
  }));
  return { ...plan, clients: clients.filter(({ calls }) => calls.length > 0) };
}

const safetyMsMin = 1_000;

/** Removes the second half of the fault phase. */
function firstHalf(plan: Plan): Plan {
  const safetyMs = plan.phases.safetyMs >> 1;
  if (safetyMs < safetyMsMin) return plan;
  const cutMs = plan.phases.safetyMs - safetyMs;
  const clients = withCalls(plan, ({ atMs }) => atMs < safetyMs).clients.map((client) => ({
    ...client,
    calls: client.calls.map((call) => (call.atMs < safetyMs ? call : { ...call, atMs: call.atMs - cutMs })),
  }));
  const faults = plan.faults.filter(({ atMs }) => atMs < safetyMs);
  return { ...plan, faults, clients, phases: { ...plan.phases, safetyMs } };
}

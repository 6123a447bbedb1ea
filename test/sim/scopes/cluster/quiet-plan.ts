/*
 * A cheap plan for tests of single faults and rules: three voters and a spare, reliable links, and no clients.
 */
import type { MemberConfig } from "../../../../core/index.ts";
import steady from "../../../../scenarios/catalog/steady.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { planOf } from "../../../../sim/scopes/cluster/runner.ts";

export function quietPlan(faults: readonly PlannedFault[], config: Partial<MemberConfig> = {}): Plan {
  const cluster = { voters: 3, spares: 1, swarm: false, config: { electionTicks: 4, versionCheckMs: 200, ...config } };
  const link = { minDelayMs: 1, maxDelayMs: 3, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };
  const plan = planOf({ ...steady, cluster, link, workload: () => ({ clients: [], watches: [] }) }, 1);
  return { ...plan, faults, phases: { safetyMs: 8_000, progressBoundMs: 0, settleMs: 2_000 } };
}

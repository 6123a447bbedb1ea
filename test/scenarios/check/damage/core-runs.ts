/*
 * Short simulated runs of the core. Together they give each check something to judge.
 */

import { standardChecks } from "../../../../scenarios/plan/checks.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { type ScenarioOptions, scenario } from "../../../../scenarios/search/authoring/define-scenario.ts";
import { leases } from "../../../../scenarios/search/generate/workload/lease.ts";
import { locks } from "../../../../scenarios/search/generate/workload/lock.ts";
import { standardSources, standardWorkload } from "../../../../scenarios/search/generate/workload/mix.ts";
import { gets, puts } from "../../../../scenarios/search/generate/workload/register.ts";
import type { OperationSource } from "../../../../scenarios/search/generate/workload/source.ts";
import { usersAndRights } from "../../../../scenarios/search/generate/workload/users.ts";
import { planOf, runPlan } from "../../../../sim/scopes/cluster/runner.ts";
import { Subject } from "./subject.ts";

const load = (operationsPerSecond: number, sources: readonly OperationSource[]) =>
  standardWorkload({ operationsPerSecond, sources, watchers: 1, keys: 4, swarm: false });
const plainLoad = load(25, [puts(3), gets(1)]);

type Run = Omit<ScenarioOptions, "why" | "durationMs"> & { readonly ms: number; readonly seed?: number };

const runs: readonly Run[] = [
  { name: "calm", ms: 4_000, workload: load(50, standardSources) },
  {
    name: "leader-killed",
    ms: 5_000,
    workload: load(50, standardSources),
    faults: () => [at(2_500).kill("leader"), at(3_500).healAll()],
  },
  {
    name: "leases",
    ms: 14_000,
    workload: load(15, [leases({ weight: 4, ttlSeconds: { min: 4, max: 8 } }), gets(1)]),
  },
  { name: "locks", ms: 4_000, workload: load(40, [locks({ weight: 1, ttlSeconds: 2 })]), checks: ["locks"] },
  // The seed also chooses the kinds of calls. These have accepted and denied puts, and 13 has a login before a new password.
  ...[3, 5, 13].map((seed) => ({
    name: "users",
    seed,
    ms: 5_000,
    workload: usersAndRights({ operationsPerSecond: 50, changeMs: 150 }),
    checks: ["rights"],
  })),
  {
    name: "revisions-kept",
    ms: 4_000,
    cluster: { voters: 3, config: { autoCompactionRevisions: 10, autoCompactionCheckMs: 500 } },
    workload: plainLoad,
    checks: ["retention"],
  },
  {
    name: "period-kept",
    ms: 4_000,
    cluster: { voters: 3, config: { autoCompactionPeriodMs: 500 } },
    workload: plainLoad,
    checks: ["retention"],
  },
  {
    name: "flipped-value",
    ms: 5_000,
    cluster: { voters: 3, config: { corruptCheckMs: 300, snapshotEntries: 1_000_000 } },
    workload: plainLoad,
    faults: () => [at(3_000).flipValue("follower")],
    checks: ["corruption"],
  },
];

export interface CoreRun {
  readonly plan: Plan;
  readonly subject: Subject;
}

/** @throws if a run does not hold */
export const coreRuns = (): CoreRun[] =>
  runs.map(({ ms, seed = 4, ...input }) => {
    const defaults = { why: "It is damaged afterwards.", cluster: { voters: 3 }, checks: standardChecks };
    const plan = planOf(scenario({ ...defaults, durationMs: ms, ...input }), seed);
    const { history, checks } = runPlan(plan, { invariants: false });
    const failed = checks.find(({ verdict }) => verdict !== "holds");
    if (failed !== undefined) throw new Error(`${input.name} ${seed} does not hold: ${failed.detail}`);
    return { plan, subject: new Subject(`${input.name} ${seed}`, history) };
  });

import { coreTarget, type Plan, planFormat, planVersion } from "../../../../scenarios/plan/plan.ts";
import { withBuilds } from "../../../../sim/targets/etcd/builds.ts";
import type { Build } from "../../../../sim/world/target.ts";

/** Three members and a put every 100 ms. The faults end after two seconds. */
export function putsPlan(builds: readonly Build[], faults: Plan["faults"]): Plan {
  const calls = Array.from({ length: 200 }, (_, number) => ({
    id: number + 1,
    atMs: number * 100,
    operation: { op: "put", key: `k${number % 3}`, value: `v${number}` } as const,
  }));
  const plan: Plan = {
    format: planFormat,
    version: planVersion,
    scenario: "puts",
    seed: 1,
    target: coreTarget,
    members: ["n1", "n2", "n3"].map((name) => ({ name, config: {}, clockOffsetMs: 0, clockDriftPpm: 0 })),
    link: { minDelayMs: 0, maxDelayMs: 2, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    syncMs: { min: 0, max: 2 },
    faults,
    clients: [{ client: 1, home: 0, timeoutMs: 500, failover: true, calls }],
    watches: [],
    phases: { safetyMs: 2_000, progressBoundMs: 20_000, settleMs: 500 },
    checks: ["linearizable", "replicas", "progress"],
  };
  return withBuilds(plan, builds);
}

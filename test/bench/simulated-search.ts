/*
 * Measures where the CPU time of a search on simulated etcd goes, on the plans of the first seeds of its scenario.
 *
 *     node --import tsx test/bench/simulated-search.ts [PLANS] [etcd@RELEASE]
 */
import { combined } from "../../scenarios/catalog/search/combined.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { buildsOfTarget } from "../../sim/campaign/etcd-builds.ts";
import { etcdPlanOf } from "../../sim/guest/servers/etcd/builds.ts";
import { etcd } from "../../sim/guest/servers/etcd/server.ts";
import { resultOfWorld } from "../../sim/guest/world/result.ts";
import { GuestWorld } from "../../sim/guest/world/world.ts";
import { printFigure } from "./cost/figure.ts";

const [count = "12", target = "etcd@3.7.5"] = process.argv.slice(2);
const builds = await buildsOfTarget(target);
if (builds === undefined) throw new Error(`${target} is no release of etcd`);
const plans = Array.from({ length: Number(count) }, (_, at) => etcdPlanOf(combined, 700_001 + at, builds));

function cpuMsOf(work: () => unknown): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

function phasesOf(plan: Plan, untilMs?: number) {
  const world = new GuestWorld(plan, etcd, { untilMs });
  const stepWhile = (goesOn: () => boolean): void => {
    while (goesOn() && world.step());
  };
  const start = cpuMsOf(() => {
    world.start();
    stepWhile(() => world.run.recorder.history.length === 0);
  });
  const faults = cpuMsOf(() => stepWhile(() => world.nowMs() < plan.phases.safetyMs));
  const healed = cpuMsOf(() => stepWhile(() => true));
  const checks = untilMs === undefined ? cpuMsOf(() => resultOfWorld(world)) : 0;
  world.close();
  return { start, faults, healed, checks };
}

const firstMs = cpuMsOf(() => plans.slice(0, 1).map((plan) => phasesOf(plan)));
const runs = plans.map((plan) => ({
  ...phasesOf(plan),
  idle: phasesOf({ ...plan, clients: [], watches: [], faults: [] }, plan.phases.safetyMs).faults,
}));
const rows: { readonly [what: string]: (run: (typeof runs)[number]) => number } = {
  "start of the cluster": ({ start }) => start,
  "heartbeats and other timers": ({ idle }) => idle,
  "calls, faults and restarts": ({ faults, idle }) => faults - idle,
  "after the healing": ({ healed }) => healed,
  checks: ({ checks }) => checks,
};
for (const [what, msOf] of Object.entries(rows)) {
  const value = runs.reduce((sum, run) => sum + msOf(run), 0) / runs.length;
  printFigure({ what: `a run of the search: ${what}`, unit: "ms of CPU", value });
}
printFigure({ what: "the first run of a process", unit: "ms of CPU", value: firstMs });

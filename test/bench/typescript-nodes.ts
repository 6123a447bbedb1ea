/*
 * Measures the calls for each CPU second of nodes with `inProcess`, beside the same plans on native guests. The CPU time
 * includes all threads and child processes. Each side first makes other runs, because a search has hundreds.
 *
 *     npm run build && node test/bench/typescript-nodes.ts
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { cpuOfTreeS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const compiled = (path: string) => import(new URL(`../../dist/sim/${path}.js`, import.meta.url).href);
const { Pool }: typeof import("../../sim/search/pool.ts") = await compiled("search/pool");
const { storeTargetOf }: typeof import("../../sim/targets/store/store-target.ts") =
  await compiled("targets/store/store-target");
const { subjectOf }: typeof import("../../sim/targets/subject-of.ts") = await compiled("targets/subject-of");

const subjects = { "kv.mts": "a Raft with HTTP", "kv-lean.mts": "a Raft with lines over TCP" };

/** A storm restarts dozens of nodes, so on native guests it would mostly measure the starts of Node. */
function withoutStorms(planOf: (seed: number) => Plan, firstSeed: number, count: number): Plan[] {
  const plans: Plan[] = [];
  for (let seed = firstSeed; plans.length < count; seed++) {
    const plan = planOf(seed);
    if (!plan.features?.includes("rounds/storms")) plans.push(plan);
  }
  return plans;
}

async function callsPerCpuSecond(warming: readonly Plan[], plans: readonly Plan[]): Promise<number> {
  const { signal } = new AbortController();
  const pool = new Pool({
    jobs: 1,
    mode: { verify: false, invariants: true },
    areRunsLong: true,
    signal,
  });
  const callsOf = async (all: readonly Plan[]): Promise<number> => {
    let calls = 0;
    for (const plan of all) {
      assert(isGuestPlan(plan));
      const run = await pool.runOnGuests(plan);
      if (run?.verdict !== "holds") throw new Error(`seed ${plan.seed} does not hold: ${JSON.stringify(run?.checks)}`);
      calls += run.operations;
    }
    return calls;
  };
  try {
    await callsOf(warming);
    const beforeS = Number(cpuOfTreeS(process.pid));
    return (await callsOf(plans)) / (Number(cpuOfTreeS(process.pid)) - beforeS);
  } finally {
    await pool.close();
  }
}

for (const [file, title] of Object.entries(subjects)) {
  const path = join(import.meta.dirname, "../planted/ts-raft", file);
  const { planOf, searched } = subjectOf(await storeTargetOf(path));
  const { store } = await storeTargetOf(path, "native");
  const warming = withoutStorms((seed) => planOf(searched, seed), 101, 12);
  const plans = withoutStorms((seed) => planOf(searched, seed), 1, 6);
  const onNative = (all: readonly Plan[]): Plan[] =>
    all.map((plan) => ({ ...plan, target: { kind: "store", store, builds: [] } }));
  const inProcess = await callsPerCpuSecond(warming, plans);
  // Both sides warm up for about the same time.
  const native = await callsPerCpuSecond(onNative(warming.slice(0, 2)), onNative(plans));
  printFigure({ what: `${title}, in the process`, unit: "calls a CPU second", value: inProcess });
  printFigure({ what: `${title}, as native guests`, unit: "calls a CPU second", value: native });
  printFigure({ what: `${title}, in the process`, unit: "times the native rate", value: inProcess / native });
}

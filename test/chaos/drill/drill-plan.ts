/*
 * Short plans of the standard workload, the targets of drills, and their results. A test that needs a verdict on a real
 * cluster takes its plan from `patient-plan.ts`.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import { programTarget } from "../../../chaos/targets/etcd/program.ts";
import steady from "../../../scenarios/catalog/steady.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { stockEtcd } from "../cluster/stock-etcd.ts";

/** Elections begin after 300 to 540 ms. A change of members does not wait until they have been connected for 5 s. */
const config = { tickMs: 60, electionTicks: 5, strictReconfig: false };

export function drillPlanOf(faults: readonly PlannedFault[], safetyMs: number, members = 3): Plan {
  const plan = generateDrill(steady, 11);
  return {
    ...plan,
    members: plan.members.slice(0, members).map((member) => ({ ...member, config })),
    faults,
    clients: plan.clients.map((client) => ({ ...client, home: client.home % members, timeoutMs: 1_000 })),
    watches: plan.watches.map((watch) => ({ ...watch, home: watch.home % members })),
    phases: { safetyMs, progressBoundMs: 15_000, settleMs: 300 },
  };
}

export interface Drilled {
  readonly history: readonly HistoryEvent[];
  readonly checks: readonly Pick<CheckResult, "name" | "verdict" | "detail" | "violations">[];
}

/** Reads a run directory. The history is empty if the cluster did not start. */
export function runIn(path: string): Drilled {
  const lines = readFileSync(join(path, "history.jsonl"), "utf8").match(/^.+$/gm) ?? [];
  const { checks }: Drilled = JSON.parse(readFileSync(join(path, "verdict.json"), "utf8"));
  return { checks, history: lines.map((line): HistoryEvent => JSON.parse(line)) };
}

export const failedChecks = ({ checks }: Drilled) => checks.filter(({ verdict }) => verdict !== "holds");

export const leadersOf = ({ history }: Pick<Drilled, "history">): string[] => [
  ...new Set(history.flatMap((event) => (event.type === "role" && event.role === "leader" ? [event.member] : []))),
];

export const ownTarget = programTarget(ownProgram);
export const etcdTarget = (binary = stockEtcd.binary) => programTarget(etcdAt(binary));

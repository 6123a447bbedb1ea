/*
 * Short plans for drills: the standard workload with fast elections and the faults of one test.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ClusterError } from "../../../chaos/cluster/cluster-error.ts";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import { programTarget } from "../../../chaos/drill/targets/program.ts";
import steady from "../../../scenarios/catalog/steady.ts";
import type { CheckResult, Violation } from "../../../scenarios/check/verdict.ts";
import { watchCircumstanceOf } from "../../../scenarios/findings/circumstances.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { stockEtcd } from "../stock-etcd.ts";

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
  readonly target: string;
  readonly history: readonly HistoryEvent[];
  readonly checks: readonly Pick<CheckResult, "name" | "verdict" | "detail" | "violations">[];
}

/** Reads a run directory. The history is empty if the cluster did not start. */
export function runIn(path: string): Drilled {
  const lines = readFileSync(join(path, "history.jsonl"), "utf8").match(/^.+$/gm) ?? [];
  const { target, checks }: Drilled = JSON.parse(readFileSync(join(path, "verdict.json"), "utf8"));
  return { target, checks, history: lines.map((line): HistoryEvent => JSON.parse(line)) };
}

/** The rules that etcd 3.4 is known to break. */
function isKnownOfEtcd(violation: Violation, run: Drilled): boolean {
  const { rule, text } = violation;
  // It notifies watches of progress before they have the events (etcd#15220), or before their start (etcd#20221).
  if (["watch-after-progress", "watch-progress-back", "watch-progress-early"].includes(rule)) return true;
  // A compaction removes the deletes of its own revision, so a watch from that revision lacks them (etcd#18089).
  if (watchCircumstanceOf(run, violation).startsWith("of a delete at the compaction revision")) return true;
  if (rule === "watch-gap") return text.includes("but received a progress notification");
  // A deposed leader still renews and revokes leases, and reports 2^63 ns as their remaining time.
  const hadFault = run.history.some((event) => event.type === "fault" && !event.fault.startsWith("heal"));
  return hadFault && ["lease-renewed-after-end", "lease-early", "lease-time-left"].includes(rule);
}

/** The checks that do not hold, except those in which a stock etcd shows only its known faults. */
export const failedChecks = (run: Drilled) =>
  run.checks.filter(({ verdict, violations }) => {
    const isExcused = run.target === "etcd" && violations.every((violation) => isKnownOfEtcd(violation, run));
    return verdict === "unknown" || (verdict === "violated" && !isExcused);
  });

export const leadersOf = ({ history }: Pick<Drilled, "history">): string[] => [
  ...new Set(history.flatMap((event) => (event.type === "role" && event.role === "leader" ? [event.member] : []))),
];

/**
 * Runs a plan, and repeats it more slowly if the machine did not keep up: a fault found no leader, the drill reports a
 * busy machine, a kind of call got no answer before the end, or the situation that the test is about did not arise in
 * time. A violation is never repeated. The caller asserts everything on the run that is returned.
 */
export async function atMachineSpeed<Run extends Drilled>(
  plan: Plan,
  drill: (plan: Plan) => Promise<Run>,
  hasArisen: (run: Run) => boolean = () => true,
): Promise<Run> {
  for (const factor of [1, 3]) {
    const run = await drill(slowed(plan, factor)).catch((error: unknown) => {
      if (error instanceof ClusterError && saysBusy(error.message)) return undefined;
      throw error;
    });
    if (run !== undefined && (isViolated(run) || (hasKeptUp(run) && hasArisen(run)))) return run;
    console.warn(
      `the machine did not keep up with a plan of ${factor * plan.phases.safetyMs} ms; running it more slowly`,
    );
  }
  return drill(slowed(plan, 9));
}

export const saysBusy = (text: string): boolean => text.includes("this machine was too busy");

const isViolated = (run: Drilled): boolean => failedChecks(run).some(({ verdict }) => verdict === "violated");

const lacksAnswers = ({ verdict, detail }: Drilled["checks"][number]): boolean =>
  verdict === "unknown" && /^(none of \d+|no call was answered)/.test(detail);

const hasKeptUp = ({ checks, history }: Drilled): boolean =>
  !checks.some((check) => saysBusy(check.detail) || lacksAnswers(check)) &&
  !history.some((event) => event.type === "fault" && event.detail.includes("knows a leader"));

function slowed(plan: Plan, factor: number): Plan {
  const later = <Timed extends { readonly atMs: number }>(it: Timed): Timed => ({ ...it, atMs: it.atMs * factor });
  const { safetyMs, progressBoundMs, settleMs } = plan.phases;
  return {
    ...plan,
    members: plan.members.map((member) => ({ ...member, config: { ...config, tickMs: config.tickMs * factor } })),
    faults: plan.faults.map(later),
    clients: plan.clients.map((it) => ({ ...it, timeoutMs: it.timeoutMs * factor, calls: it.calls.map(later) })),
    phases: {
      ...plan.phases,
      safetyMs: safetyMs * factor,
      progressBoundMs: progressBoundMs * factor,
      settleMs: settleMs * factor,
    },
  };
}

export const ownTarget = programTarget(ownProgram);
export const etcdTarget = (binary = stockEtcd.binary) => programTarget(etcdAt(binary));

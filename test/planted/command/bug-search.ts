/*
 * Searches for one planted bug, in a process of its own: with random seeds, or exhaustively in a small scenario.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { AnyPlan } from "../../../scenarios/plan/any-plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { causeOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { type RunTask, runOnCore } from "../../../sim/search/worker.ts";
import type { BugReport, ExhaustiveResult } from "./bugs-report.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";
import { PlantedCopy } from "./planted-copy.ts";
import type { SearchOrder, SearchStatus } from "./search-process.ts";

/** What random seeds found of one planted bug, and what that cost. */
export type SeedResult = Omit<BugReport, "bug" | "found" | "isHeldOut" | "exhaustive">;

type Failure = NonNullable<SearchStatus["failure"]>;

export const noSeeds: SeedResult = {
  seeds: 0,
  wallMs: 0,
  cpuMs: null,
  scope: null,
  check: null,
  rule: null,
  detail: null,
  planSize: null,
};

/** Time for the copy to start, and to finish its last run, on a busy machine. */
const graceMs = 20_000;
const reportMsMax = 120_000;

/** @throws Error when the search crashes, or when its failure also occurs without the bug */
export async function searchSeeds(
  bug: PlantedBug,
  order: SearchOrder,
  onRuns: (runs: number) => void,
  onFailure?: (plan: AnyPlan) => Promise<void>,
): Promise<SeedResult> {
  let status: SearchStatus = { runs: 0, wallMs: 0, cpuMs: 0 };
  const { code, errors, wasStopped } = await PlantedCopy.using(bug, "test/planted/command/search-process.ts", (copy) =>
    copy.run([JSON.stringify(order)], order.wallMs + order.shrinkMs + graceMs, (line) => {
      status = JSON.parse(line);
      onRuns(status.runs);
    }),
  );
  if (code !== 0 && !wasStopped) throw new Error(`the search ends with exit code ${code}:\n${errors}`);
  const { runs, wallMs, cpuMs, failure } = status;
  const cost = { ...noSeeds, seeds: runs, wallMs, cpuMs };
  const check = failure?.checks.find(({ verdict }) => verdict === "violated");
  if (failure === undefined || check === undefined) return cost;
  const { task, plan } = failure;
  const { scope } = task;
  if (plan === undefined) requireEndWithoutBug(task, order);
  else {
    requirePassWithoutBug(bug, { ...failure, plan }, order);
    await onFailure?.(plan);
  }
  const rule = check.violations[0]?.rule ?? null;
  return {
    ...cost,
    scope,
    check: check.name,
    rule,
    detail: check.detail,
    planSize: plan === undefined ? null : scopes[scope].sizeOf(plan),
    shrinkCpuMs: status.shrinkCpuMs,
  };
}

function requireEndWithoutBug(task: RunTask, { mode }: SearchOrder): void {
  const outcomes = runOnCore({ tasks: [task], mode });
  if ("usageError" in outcomes || outcomes[0]?.result.verdict !== "holds") {
    throw new Error(`the search found a run that also fails without the bug: ${task.scenario} seed ${task.seed}`);
  }
}

function requirePassWithoutBug(bug: PlantedBug, failure: Failure & { readonly plan: AnyPlan }, { mode }: SearchOrder) {
  const { task, plan } = failure;
  if (causeOf(scopes[task.scope].run(plan, mode)) !== causeOf(failure)) return;
  const folder = join(checkout, "reports", "out", `without-${bug.name}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "plan.json"), serialisePlan(plan));
  throw new Error(`the search found a plan that also fails without the bug; see: faultline replay ${folder}`);
}

/**
 * Replays a failure in a program with the bug, which writes the directory of the run below `out`.
 *
 * @param repeat the command that the page names
 * @returns the path of its page
 * @throws Error when the replay writes none
 */
export function writeBugReport(
  bug: PlantedBug,
  plan: AnyPlan,
  order: SearchOrder,
  { out, repeat }: { readonly out: string; readonly repeat: string },
): Promise<string> {
  return PlantedCopy.using(bug, "sim/cli/replay-command.ts", async (copy) => {
    writeFileSync(join(copy.path, "plan.json"), serialisePlan(plan));
    const shrinkS = String(Math.max(1, order.shrinkMs / 1_000));
    const flags = ["--json", "--out", resolve(out), "--shrink-s", shrinkS, "--repeat-as", repeat];
    if (!order.mode.invariants) flags.push("--without-invariants");
    let directory: string | null = null;
    const { errors } = await copy.run(["plan.json", ...flags], order.shrinkMs + reportMsMax, (line) => {
      directory = JSON.parse(line).run;
    });
    if (directory === null) throw new Error(`the replay of the failure writes no report:\n${errors}`);
    return join(directory, "report.html");
  });
}

/** @throws Error when the search crashes */
export async function exploreExhaustively(
  bug: PlantedBug,
  scenario: string,
  budgetS: number,
): Promise<ExhaustiveResult> {
  const lines: (Omit<ExhaustiveResult, "found"> & { readonly verdict: string })[] = [];
  const args = ["--exhaustive", scenario, "--budget-s", `${budgetS}`, "--json"];
  const { code, errors, wallMs } = await PlantedCopy.using(bug, "sim/cli/sim-command.ts", (copy) =>
    copy.run(args, budgetS * 1_000 + graceMs, (line) => lines.push(JSON.parse(line))),
  );
  if (lines[0] === undefined)
    throw new Error(`the exhaustive search of ${scenario} ends with exit code ${code}:\n${errors}`);
  const { verdict, states, depth, rule, text } = lines[0];
  return { scenario, found: verdict === "violated", states, depth, wallMs, rule, text };
}

/*
 * Writes the directory of a simulated run. A failure of a small scope is shrunk and tried in a whole cluster first,
 * because both take only seconds.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "../../core/text.ts";
import { type ClusterTrial, clusterTrialText } from "../../reports/explain/cluster-trial.ts";
import { worstFirst } from "../../reports/explain/verdict.ts";
import { RunDirectory, summaryOf } from "../../reports/files/run-directory.ts";
import { createStepDirectory, writeStepVerdict } from "../../reports/files/step-directory.ts";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { shrinkFailure } from "../campaign/shrink-failure.ts";
import { clusterAttempts, tryInCluster } from "../campaign/try-in-cluster.ts";
import { defaultMode, type RunMode } from "../scope.ts";
import { scopeOf } from "../scopes.ts";

export const defaultOut = join("reports", "out");

/** `faultline shrink` can continue from there. */
const shrinkMsMax = 3_000;

export const replayLine = (path: string, { verify, invariants }: RunMode): string =>
  `faultline replay ${shellWord(path)}${verify ? " --verify" : ""}${invariants ? "" : " --without-invariants"}`;

/** @returns lines for the terminal about the shrunk plan and the cluster */
export async function writeRun(path: string, result: RunResult<AnyPlan>): Promise<readonly string[]> {
  const { plan } = result;
  if (!isStepPlan(plan)) {
    writeClusterRun(path, { ...result, plan });
    return [];
  }
  createStepDirectory(path, plan);
  if (result.verdict !== "holds") return explainFailure(path, { ...result, plan });
  writeStepVerdict(path, summaryOf(result), { plan, trace: scopeOf(plan).trace(plan, defaultMode) });
  return [];
}

function writeClusterRun(path: string, result: RunResult): void {
  const directory = RunDirectory.create(path, result.plan);
  directory.writeHistory(result.history);
  directory.writeVerdict(result);
}

async function explainFailure(path: string, result: RunResult<StepPlan>): Promise<readonly string[]> {
  const endMs = performance.now() + shrinkMsMax;
  const { plan } = await shrinkFailure(result, { mayGoOn: () => performance.now() < endMs });
  const shrunk = join(path, "shrunk.json");
  writeFileSync(shrunk, serialisePlan(plan));
  const cluster = writeClusterTrial(join(path, "cluster"), plan);
  writeStepVerdict(path, summaryOf(result), { plan, trace: scopeOf(plan).trace(plan, defaultMode), cluster });
  return [
    `  shrunk   to ${plan.steps.length} steps: faultline replay ${shellWord(shrunk)} --trace`,
    `  cluster  ${clusterTrialText(cluster)}`,
  ];
}

/** Writes the directory only if a cluster fails. */
function writeClusterTrial(path: string, plan: StepPlan): ClusterTrial {
  const counts = { attempts: clusterAttempts.similar, randomAttempts: clusterAttempts.random };
  const { toCluster } = scopeOf(plan);
  const failure = toCluster && tryInCluster((attempt) => toCluster(plan, attempt));
  const [check] = worstFirst(failure?.result.checks ?? []);
  if (failure === undefined || check === undefined) return counts;
  const { result, isRandom } = failure;
  const invariants = result.checks.some(({ name }) => name === "invariants");
  writeClusterRun(path, { ...result, repeat: replayLine(path, { verify: false, invariants }) });
  return { ...counts, failure: `${check.name}: ${check.detail}`, isRandom };
}

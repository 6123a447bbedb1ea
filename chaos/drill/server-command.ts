/*
 * Starts a server from its command template once, finds out which calls it supports, and says which checks that leaves.
 * The commands then fit their plans to it.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../core/index.ts";
import { tableLines } from "../../core/text.ts";
import { UsageError } from "../../reports/exit-code.ts";
import { checkNames } from "../../scenarios/plan/checks.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { seededRandom } from "../member/random.ts";
import { Cluster } from "./cluster.ts";
import { writing } from "./drill-plan-command.ts";
import { type Feature, features, type ServerApi } from "./server/features.ts";
import { probeApi } from "./server/probe-api.ts";
import { canCheck, planOnServer } from "./server/server-plan.ts";
import type { ServerTarget } from "./server/template.ts";
import type { Target } from "./target.ts";

/**
 * @param out the directory for the server's log
 * @throws ClusterError when the server does not start, or can write in no way
 */
export async function probeServer(target: ServerTarget, out: string, signal: AbortSignal): Promise<ServerApi> {
  const logFile = join(out, "server-probe.log");
  writing(out, () => {
    mkdirSync(out, { recursive: true });
    writeFileSync(logFile, "");
  });
  const cluster = await Cluster.open({
    planned: [{ name: "n1", config: {}, clockOffsetMs: 0, clockDriftPpm: 0 }],
    target,
    random: seededRandom("probe"),
    logFileOf: () => logFile,
    onEnd: () => undefined,
    signal,
  });
  try {
    const [client] = cluster.clients;
    assert(client !== undefined, "a cluster has a client for each member");
    return await probeApi(client, signal);
  } finally {
    await cluster.close();
  }
}

/** One line for each feature, and two for the checks. */
export function apiLines(api: ServerApi): string[] {
  const rows = (Object.entries(features) as [Feature, string][]).map(([feature, title]) => {
    const why = api.lacking[feature];
    return [title, why === undefined ? "yes" : `no   ${why}`];
  });
  const [left, lost] = [true, false].map((can) => checkNames.filter((check) => canCheck(api, check) === can));
  return [
    "calls that the server answers as etcd does; drills leave out the others, and the settings of scenarios:",
    ...tableLines(rows).map((line) => `  ${line}`),
    `checks that this leaves: ${left?.join(", ")}`,
    `checks that are not possible: ${lost?.join(", ")}`,
  ];
}

const fitted = (plan: Plan, target: Target) =>
  target.kind === "server" && target.api !== undefined ? planOnServer(plan, target, target.api) : plan;

/**
 * Fits plans to a server that was probed. Those of other targets stay as they are.
 *
 * @param maySkip the user named no scenario, so one that does not fit is left out
 * @throws UsageError
 */
export const plansOnServer = (plans: readonly Plan[], target: Target, maySkip: boolean): Plan[] =>
  plans.flatMap((plan) => {
    const result = fitted(plan, target);
    if (!("problem" in result)) return [result];
    if (!maySkip) throw new UsageError(result.problem);
    process.stderr.write(`faultline: left out: ${result.problem}\n`);
    return [];
  });

/** More than a search has scenarios. */
const unfitPlansMax = 100;

/** As {@link plansOnServer}, for the endless plans of a search. */
export function searchOnServer(planOf: (run: number) => Plan, target: Target): (run: number) => Plan {
  let skipped = 0;
  return (run) => {
    for (let attempt = 1; ; attempt++, skipped++) {
      const result = fitted(planOf(run + skipped), target);
      if (!("problem" in result)) return result;
      if (attempt === unfitPlansMax) throw new UsageError(result.problem);
    }
  };
}

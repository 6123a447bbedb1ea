/*
 * The load under which a runbook runs, and the check that no request of it failed.
 */

import type { Random } from "../../../core/index.ts";
import { counted } from "../../../core/text.ts";
import { type CheckResult, resultOf, violationBy } from "../../check/verdict.ts";
import { connectionRefused } from "../../history/call-errors.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { standardChecks } from "../../plan/checks.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Scenario } from "../../plan/scenario.ts";
import { generatePlan } from "../../search/generate/generate-plan.ts";
import { mix } from "../../search/generate/workload/mix.ts";
import { deletes, gets, puts, serializableGets } from "../../search/generate/workload/register.ts";
import { compareAndSets } from "../../search/generate/workload/txn.ts";
import type { Runbook } from "./runbook.ts";
import { standardSize } from "./site.ts";

/** The load ends with the last step. This is an upper bound, without the times in which the load is stopped. */
const loadMsMax = 15 * 60_000;
/** Includes the time in which a run waits for its user. Plan files allow no more. */
const runMsMax = 24 * 3_600_000;
/** Longer than the time limit of a member, so that a client receives the member's own error. */
const timeoutMs = 10_000;

/** Returns a plan without faults whose members are named m1, m2, …. A healthy cluster refuses none of its calls. */
export function loadPlan(runbook: Runbook, options: { readonly seed: number; readonly random: Random }): Plan {
  const sources = [puts(4), gets(3), compareAndSets(2), serializableGets(1), deletes(1)];
  const load: Scenario = {
    name: `runbook-${runbook.name}`,
    why: runbook.purpose,
    worlds: ["real"],
    cluster: { voters: runbook.roles(standardSize).length, swarm: false },
    workload: mix({ clients: 3, operationsPerSecond: 30, keys: 5, watchers: 0, sources, swarm: false }),
    faults: [],
    healAllAtOnce: true,
    durationMs: { sim: 0, real: loadMsMax },
    // The load has no leases, because a restore restarts their time.
    checks: standardChecks.filter((name) => name !== "leases"),
  };
  const plan = generatePlan(load, { ...options, world: "real" });
  return {
    ...plan,
    members: plan.members.map((member, position) => ({ ...member, name: `m${position + 1}` })),
    clients: plan.clients.map((client) => ({ ...client, timeoutMs })),
    // etcd 3.4 sends progress notifications too early. Drills show that; it does not depend on a runbook.
    watches: plan.watches.map((watch) => ({ ...watch, progressNotify: false, progressRequestMs: 0 })),
    phases: { ...plan.phases, safetyMs: runMsMax },
  };
}

/**
 * Checks that every request of the plan that was sent succeeded. After a refused connection nothing was sent, and
 * etcd's clients use the next endpoint without an error.
 */
export function checkNoFailedRequest(history: readonly HistoryEvent[], plan: Pick<Plan, "clients">): CheckResult {
  const planned = new Set(plan.clients.flatMap(({ calls }) => calls.map(({ id }) => id)));
  const sent = history
    .filter((event) => event.type === "return")
    .filter((event) => planned.has(event.id) && (event.outcome === "ok" || event.error !== connectionRefused));
  const violations = sent.flatMap((event) =>
    event.outcome === "ok"
      ? []
      : violationBy("failed-request", `call ${event.id} failed at ${Math.round(event.atMs)} ms: ${event.error}`, event),
  );
  return resultOf(
    "no-failed-request",
    violations,
    sent.length,
    `${sent.length === 1 ? "" : "all "}${counted(sent.length, "request")} succeeded`,
  );
}

/*
 * Compares a failed run of services with the run without faults, so that its report can show what the faults have changed.
 */

import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { FolderTarget, Plan } from "../../../scenarios/plan/plan.ts";
import { effectOf } from "../../../scenarios/targets/folder/effect/effect.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { ipText } from "../../machine/net/network.ts";
import type { GuestWorld } from "../../world/world.ts";
import { keepComparisonRun, knownComparisonRun } from "./comparison-runs.ts";
import { Hosts } from "./container/hosts.ts";
import { keptFolder } from "./subject.ts";

/** Returns nothing for any other run. @param record runs a plan with a trace */
export async function effectOfFaults(
  { plan, history, story, checks }: RunResult,
  trace: readonly TraceEvent[],
  record: <Seen>(plan: Plan, look: (world: GuestWorld) => Seen) => Seen | Promise<Seen>,
): Promise<Pick<RunResult, "story" | "trace">> {
  const { target } = plan;
  if (target.kind !== "folder" || plan.members.length === 1 || story === undefined) return {};
  const culprits = checks.flatMap(({ violations }) => violations.flatMap(({ member }) => member ?? []));
  const requests = checks.flatMap(({ violations }) => violations.flatMap((it) => it.requests ?? []));
  const failed = { history, trace, story, culprits, requestsMs: requests.map(({ atMs }) => atMs) };
  if (plan.faults.length + target.commands.pointFaults.length === 0) return withNames(effectOf(failed, failed), target);
  const faultless = withCommands({ ...plan, faults: [] }, { pointFaults: [] });
  const baseline = knownComparisonRun(faultless) ?? (await record(faultless, keepComparisonRun)) ?? failed;
  return withNames(effectOf(failed, baseline), target);
}

/** A reader does not know the simulated addresses, so the first mention of each in a quotation gets its machine's name. */
function withNames(
  { story, trace }: ReturnType<typeof effectOf>,
  { folder }: FolderTarget,
): ReturnType<typeof effectOf> {
  const machines = new Hosts(keptFolder(folder)).all.map(({ name, ip }) => ({
    name,
    address: new RegExp(String.raw`\b${ipText(ip).replaceAll(".", "\\.")}\b(?::\d+)?`),
  }));
  const named = (text: string): string =>
    machines.reduce((it, { name, address }) => it.replace(address, `$& [${name}]`), text);
  return {
    story: story.map((step) =>
      step.kind === "send" || step.kind === "log" ? { ...step, text: named(step.text) } : step,
    ),
    trace: trace.map((event) => (event.isRoutine ? event : { ...event, label: named(event.label ?? event.text) })),
  };
}

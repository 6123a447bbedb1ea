/*
 * Stops a simulation that never returns. Each world bounds its own loops, but it cannot count the turns of a loop inside
 * a member. Such a run has no complete plan, so it can be repeated but not shrunk.
 */
import { withinMs } from "../../reports/interruptible.ts";
import { resultOf } from "../../scenarios/check/verdict.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { ScenarioRecipe } from "./search/guided-search.ts";

/** Several times as long as the slowest run of a built-in scenario, without its checks. */
const runCpuMsMax = 10_000;

/** A user's scenario may be of any length, so it has no limit. Node reports only the CPU time of all threads together. */
export const cpuMsMaxOf = (tasks: readonly { readonly file?: unknown }[], threads: number): number | undefined =>
  tasks.some(({ file }) => file !== undefined) ? undefined : runCpuMsMax * threads;

/**
 * Returns the result of `work`, or undefined if it does not end within the CPU time.
 *
 * @param work starts again with more time if a busy machine gave it too little, so it must be repeatable
 */
export function withinCpuMs<Result>(cpuMsMax: number, work: () => Result): Result | undefined {
  for (let wallMs = cpuMsMax * 1.25; ; ) {
    const before = process.cpuUsage();
    const done = withinMs(wallMs, work);
    if (done !== undefined) return done.result;
    const { user, system } = process.cpuUsage(before);
    const share = (user + system) / 1_000 / cpuMsMax;
    if (share >= 1) return undefined;
    wallMs *= Math.min(1.25 / share, 10);
  }
}

export function endlessRunOf({ scope, scenario, seed, variations }: ScenarioRecipe): RunResult<undefined> {
  const run = variations.length === 0 ? "the run" : `a variation of the run (${JSON.stringify(variations)})`;
  const text = `${run} does not end, so a member is probably in an endless loop`;
  return {
    ...(scope === "cluster" ? {} : { scope }),
    scenario,
    seed,
    world: "sim",
    target: "faultline",
    plan: undefined,
    history: [],
    checks: [resultOf("run-complete", [{ rule: "endless-loop", text, calls: [], watches: [] }], 1, "")],
    verdict: "violated",
    wallMs: 0,
    operations: 0,
  };
}

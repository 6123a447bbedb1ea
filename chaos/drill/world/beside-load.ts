/*
 * What a drill of etcd's API does beside the plan's clients: contenders and exercises, and the checks of learners and of
 * unfinished responses, which need the running cluster.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { BesideLoad } from "../../../scenarios/run/server.ts";
import { beginExercises } from "../exercise/drill-exercises.ts";
import { Contenders } from "../load/contenders.ts";
import { workOf } from "../load/work-promises.ts";
import { checkLearners } from "../observe/learners.ts";
import { checkResponses, responseSilenceMs } from "../observe/responses.ts";
import type { OpenTarget } from "../target.ts";

type Options = Parameters<typeof beginExercises>[2] & {
  /** The newest revision that a client has seen. */
  readonly revision: () => number;
};

/** Its work also ends when the cluster closes. */
export function beginBesideLoad(plan: Plan, target: OpenTarget, options: Options): BesideLoad {
  const [{ cluster }, { random, nowMs, signal }] = [target, options];
  const ending = new AbortController();
  const world = { clients: cluster.clients, random, nowMs, signal: AbortSignal.any([ending.signal, cluster.closing]) };
  const contended = plan.contenders && new Contenders(plan.contenders, world).run();
  const exercises = beginExercises(plan, target, { ...options, random: random.fork("exercises") });
  const checks: CheckResult[] = [];
  const checkCluster = async (isHealthy: boolean): Promise<void> => {
    ending.abort();
    if (contended !== undefined) checks.push(await contended);
    if (isHealthy) checks.push(...(await checkLearners(cluster, options.revision(), signal)));
    checks.push(...(await checkResponses(cluster, isHealthy ? { signal, silenceMs: responseSilenceMs } : undefined)));
  };
  return {
    untested: exercises?.untested ?? [],
    endFaults: () => exercises?.endFaults(),
    checks: () => [...checks, ...(exercises?.checks() ?? [])],
    *end(load) {
      yield* workOf(() => checkCluster(load.isHealthy));
      if (exercises !== undefined) yield* exercises.end(load);
    },
  };
}

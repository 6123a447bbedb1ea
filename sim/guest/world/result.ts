/*
 * Checks a world whose run has ended.
 */
import { checkRun, prefixBudget } from "../../../scenarios/check/check-run.ts";
import { checkFlags } from "../../../scenarios/check/flags.ts";
import { type CheckResult, resultOf, unknownResult } from "../../../scenarios/check/verdict.ts";
import { verdictOfRun, withoutChecks } from "../../../scenarios/findings/run-verdict.ts";
import { checkSituations, situationsOf } from "../../../scenarios/findings/situations.ts";
import type { SituationCounts } from "../../../scenarios/plan/situations.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import type { GuestWorld } from "./world.ts";

export function resultOfWorld(world: GuestWorld): Omit<RunResult, "wallMs"> {
  const { plan, server, ending } = world;
  const { history } = world.recorder;
  const { target, tested } = server.origin;
  const situations = situationsOf(history, world.installedSnapshots);
  const checks = checksOf(world, ending.checks, situations);
  return {
    ...{ scenario: plan.scenario, seed: plan.seed, world: "sim", target, tested, plan, history },
    ...verdictOfRun({
      checks,
      history,
      plan: world.outcome === undefined ? withoutChecks(plan) : plan,
      untested: [
        ...(server.untested ?? []),
        ...world.assertions.untested,
        ...(world.outcome?.untested ?? []),
        ...(world.leaks?.untested ?? []),
      ],
    }),
    situations,
    digest: ending.digest,
    events: ending.events,
    simulatedMs: Math.floor(ending.atMs),
    operations: history.filter(({ type }) => type === "call").length,
  };
}

/**
 * The history of an incomplete run lacks answers that could not arrive any more, so it is not checked. A run that was only
 * stopped at `untilMs` keeps the violations that it has shown so far.
 */
function checksOf(world: GuestWorld, ofNodes: readonly CheckResult[], met: SituationCounts): readonly CheckResult[] {
  const { plan, recorder, faults, outcome, obstacle } = world;
  if (outcome === undefined) {
    const soFar = world.isStopped && obstacle === undefined ? checkRun(recorder.history, plan, prefixBudget) : [];
    const violated = soFar.filter(({ verdict }) => verdict === "violated");
    return [...violated, ...ofNodes, unknownResult("run-complete", 0, obstacle ?? "the run ended early")];
  }
  return [
    ...checkRun(recorder.history, plan),
    ...ofNodes,
    resultOf("final-reads", outcome.missing, plan.members.length * 2, "every member answered the final reads"),
    ...(world.leaks === undefined ? [] : [world.leaks.check]),
    ...faults.checks,
    ...checkFlags(recorder.history),
    ...(plan.meets === undefined ? [] : [checkSituations(plan.meets, met)]),
  ];
}

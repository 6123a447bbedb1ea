/*
 * The scope of stock etcd members: runs, explains and shrinks their plans.
 */

import { checkRun } from "../../scenarios/check/check-run.ts";
import { checkFlags } from "../../scenarios/check/flags.ts";
import { type CheckResult, resultOf, unknownResult } from "../../scenarios/check/verdict.ts";
import { focusedOn } from "../../scenarios/findings/causes.ts";
import { verdictOfRun, withoutChecks } from "../../scenarios/findings/run-verdict.ts";
import { sizeOf } from "../../scenarios/findings/shrink-plan.ts";
import { checkSituations, situationsOf } from "../../scenarios/findings/situations.ts";
import { beliefsText, roleText } from "../../scenarios/history/beliefs.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { SituationCounts } from "../../scenarios/plan/situations.ts";
import type { RunResult, Trace } from "../../scenarios/run.ts";
import { reachedIn } from "../../scenarios/search/reached.ts";
import { defaultMode, type PlanScope, type RunMode, type TraceOptions } from "../scope.ts";
import type { GuestProcess } from "./host/process.ts";
import { targetNameOf, testedOf } from "./servers/etcd/builds.ts";
import { etcd } from "./servers/etcd/server.ts";
import { shrinkOnEtcd } from "./world/shrink.ts";
import { advance } from "./world/watchdog.ts";
import { GuestWorld, type WorldOptions } from "./world/world.ts";

export const etcdScope: PlanScope<Plan> = {
  isSmall: false,
  run: (plan, mode) => runOnEtcd(plan, mode).result,
  sizeOf,
  shrink: shrinkOnEtcd,
  explain: (plan) =>
    withWorld(plan, { isRecorded: true }, (world, wallMs) => ({
      ...resultOfWorld(world, wallMs),
      trace: world.trace?.events.filter(({ isRoutine, isLog }) => isLog ?? !isRoutine) ?? [],
    })),
  trace: traceOf,
  focus: focusedOn,
};

/** @returns also the situations and the places in etcd's code that the run has reached */
export function runOnEtcd(plan: Plan, { verify }: RunMode = defaultMode) {
  const { result, reached } = withWorld(plan, {}, (world, wallMs) => ({
    result: resultOfWorld(world, wallMs),
    reached: [...reachedIn(world.recorder.history), ...world.reached],
  }));
  if (!verify) return { result, reached };
  const digest = withWorld(plan, {}, ({ timeline }) => timeline.digest);
  const text = `two runs of the plan have the digests ${result.digest} and ${digest}`;
  const violations = digest === result.digest ? [] : [{ rule: "runs-differ", text, calls: [], watches: [] }];
  const { events = 0 } = result;
  const checks = [
    ...result.checks,
    resultOf("repeatable", violations, events, `two runs of the plan agree in all ${events} events`),
  ];
  return { result: { ...result, ...verdictOfRun({ ...result, checks }) }, reached };
}

/** Runs the plan, and looks at its world before the members are ended. */
function withWorld<Result>(
  plan: Plan,
  options: WorldOptions,
  look: (world: GuestWorld, wallMs: number) => Result,
): Result {
  const startedMs = performance.now();
  const world = new GuestWorld(plan, etcd, options);
  try {
    world.start();
    const obstacle = advance(world);
    world.obstacle ??= obstacle;
    return look(world, performance.now() - startedMs);
  } finally {
    world.close();
  }
}

export function resultOfWorld(world: GuestWorld, wallMs: number): RunResult {
  const { plan, timeline, recorder } = world;
  const situations = situationsOf(recorder.history, world.installedSnapshots);
  const checks = checksOf(world, situations);
  return {
    scenario: plan.scenario,
    seed: plan.seed,
    world: "sim",
    target: targetNameOf(plan),
    tested: testedOf(plan),
    plan,
    history: recorder.history,
    ...verdictOfRun({
      checks,
      history: recorder.history,
      plan: world.outcome === undefined ? withoutChecks(plan) : plan,
    }),
    situations,
    digest: timeline.digest,
    events: timeline.events,
    simulatedMs: Math.floor(world.nowMs()),
    wallMs: Math.round(wallMs),
    operations: recorder.history.filter(({ type }) => type === "call").length,
  };
}

/** The history of an incomplete run lacks answers that could not arrive any more, so it is not checked. */
function checksOf(world: GuestWorld, met: SituationCounts): readonly CheckResult[] {
  const { plan, recorder, faults, outcome, obstacle } = world;
  const members = plan.members.length;
  const ofLogs = world.checkNodes();
  if (outcome === undefined) return [...ofLogs, unknownResult("run-complete", 0, obstacle ?? "the run ended early")];
  return [
    ...checkRun(recorder.history, plan),
    ...ofLogs,
    resultOf("final-reads", outcome.missing, members * 2, "every member answered the final reads"),
    ...faults.checks,
    ...checkFlags(recorder.history),
    ...(plan.meets === undefined ? [] : [checkSituations(plan.meets, met)]),
  ];
}

function traceOf(plan: Plan, { untilMs, eventsMax = Infinity, stacksOf }: TraceOptions): Trace {
  return withWorld(
    plan,
    { isRecorded: true, untilMs },
    ({ trace, server: { nodes: members }, obstacle, outcome, nowMs }) => {
      const shown = (trace?.events ?? []).filter(({ kind }) => kind !== "send").slice(-eventsMax);
      const events = shown.map(
        ({ atMs = 0, kind, lane, text }) => `${atMs.toFixed(3)} ms ${kind === "note" ? `${lane} ` : ""}${text}`,
      );
      const state = beliefsText(
        members.map(({ name, belief }) => [name, belief === undefined ? "down" : roleText(belief)]),
      );
      const stacks = members
        .filter(({ name }) => name === stacksOf)
        .map(({ name, process }) => ({ title: `goroutines of ${name}`, events: stacksOfProcess(process) }));
      const isEarly = obstacle !== undefined || (outcome !== undefined && untilMs !== undefined);
      const end = isEarly ? [`the run ends at ${nowMs()} ms: ${obstacle ?? "its plan is complete"}`] : [];
      return { parts: [{ events: [...events, ...end, state] }, ...stacks] };
    },
  );
}

function stacksOfProcess(process: GuestProcess | undefined): readonly string[] {
  if (process === undefined) return ["it is down"];
  return process.isRunning ? ["it was interrupted at the stack above"] : process.stacks();
}

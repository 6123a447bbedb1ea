/*
 * Runs a plan and returns its result: the simulated world produces a history, and the checks verify it. The check
 * `invariants`, which covers the internal state of members, comes first.
 */

import { checkRunOfCore } from "../../../scenarios/check/check-run.ts";
import { type CheckResult, resultOfRule } from "../../../scenarios/check/verdict.ts";
import { operationText } from "../../../scenarios/history/operation-text.ts";
import { possibilitiesOfEtcd } from "../../../scenarios/plan/faults/counted-faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { profiles } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { withdrawalsOfVoidFaults } from "../../../scenarios/run/faults/observed-effect.ts";
import { whyRefused } from "../../../scenarios/search/fit-plan.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { testedTooLittle } from "../../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { tallyOfHistory } from "../../../scenarios/verdict/run-tally.ts";
import { verdictOfRun, withoutChecks } from "../../../scenarios/verdict/run-verdict.ts";
import { SimRandom } from "../../machine/random.ts";
import { whyNotOnCore } from "./faults.ts";
import { isRequest } from "./operator.ts";
import type { Verification } from "./replay.ts";
import { World, type WorldOptions } from "./world.ts";

/** The plan that a seed generates for the simulator. @throws Error if a user has written a fault that it lacks */
export function planOf(scenario: Scenario, seed: number): Plan {
  const plan = generatePlan(scenario, { seed, random: new SimRandom(seed), world: "sim" });
  const refusal = whyRefused(plan, whyNotOnCore, plan.isWritten ? "all" : "none");
  if (refusal !== undefined) throw new Error(refusal);
  return plan;
}

/** Simulates a whole cluster to the end of the plan, and checks its history. */
export function runPlan(plan: Plan, options: WorldOptions = {}): RunResult {
  const startedMs = performance.now();
  const world = new World(plan, options);
  world.run();
  return resultOf(world, { startedMs });
}

/** A run that has ended, without its world. {@link checkHistory} completes its result. */
export interface EndedRun {
  readonly result: RunResult;
  /** False if the result is already complete. */
  readonly needsChecks: boolean;
}

/** Checks a run that has ended. */
export const resultOf = (world: World, how: { readonly startedMs: number }): RunResult =>
  checkHistory(endedRunOf(world, how));

/** A shutdown is only a kill here. */
const possible = { faults: possibilitiesOfEtcd(profiles.sim).faults.filter((kind) => kind !== "shutDown") };

/** Takes the history and the verdicts about the members' state from a world that has ended. */
export function endedRunOf(world: World, how: { readonly startedMs: number }): EndedRun {
  const { plan } = world;
  const { history } = world.recorder;
  const withdrawals = withdrawalsOfVoidFaults(history);
  // A broken invariant ends the run early. The history is then incomplete, so the checks would report replies that
  // could not arrive any more.
  const needsChecks = world.broken === undefined;
  const checks = needsChecks ? [invariantsOf(world), finalOf(world)] : [invariantsOf(world)];
  const counted = history.filter((event) => !isRequest(event)).concat(withdrawals);
  const result: RunResult = {
    scenario: plan.scenario,
    seed: plan.seed,
    world: "sim",
    target: "faultline",
    plan,
    history: withdrawals.length === 0 ? history : [...history, ...withdrawals],
    ...verdictOfRun({ checks, history: [], plan: needsChecks ? undefined : withoutChecks(plan) }),
    digest: `${world.digest}`,
    events: world.events,
    simulatedMs: Math.floor(world.timeUs / 1_000),
    wallMs: Math.round(performance.now() - how.startedMs),
    operations: world.operations,
    tally: { ...tallyOfHistory(counted, world.faultSources), possible },
  };
  return { result, needsChecks };
}

/** Adds the verdicts of the checks that the plan names, or that its settings call for. */
export function checkHistory({ result, needsChecks }: EndedRun): RunResult {
  if (!needsChecks) return result;
  const startedMs = performance.now();
  const { history, plan } = result;
  const checks = [...result.checks, ...checkRunOfCore(history, plan)];
  const wallMs = result.wallMs + Math.round(performance.now() - startedMs);
  const judged = verdictOfRun({ checks, history, plan });
  const isSample = testedTooLittle(judged) && !plan.isWritten;
  return { ...result, ...judged, wallMs, ...(isSample && { isSample }) };
}

/** Checks two runs of a plan side by side. They must not differ in any event. */
export function resultOfBoth(verification: Verification, how: { readonly startedMs: number }): RunResult {
  const result = resultOf(verification.world, how);
  const { events } = verification.world;
  const name = "repeatable";
  if (verification.same) {
    const detail = `two runs of the plan agree in all ${events} events`;
    return { ...result, checks: [...result.checks, resultOfRule(name, undefined, events, detail)] };
  }
  // The other checks need a complete history, and the runs ended at the difference.
  const detail = `two runs of the plan differ at event ${verification.event}`;
  const text = [`${detail}:`, ...verification.lines].join("\n      ");
  const check = { ...resultOfRule(name, { rule: "runs-differ", text }, events, ""), detail };
  return { ...result, ...verdictOfRun({ checks: [check], history: [] }) };
}

function invariantsOf(world: World): CheckResult {
  const { broken, invariants, handledCall: call } = world;
  const name = world.checksInvariants ? "invariants" : "crashes";
  const judged = world.checksInvariants ? invariants.checked : world.hosts.length;
  const holdsDetail = world.checksInvariants
    ? `${judged} states and entries of the members satisfy Raft's invariants`
    : "no member crashed; internal state was not checked";
  const at = `${(world.timeUs / 1_000).toFixed(3)} ms, event ${world.events}`;
  const ofCall = call === undefined ? "" : `call ${call.id}: ${operationText(call.operation)}, `;
  const told = broken && {
    ...broken,
    text: `${broken.text} (${ofCall}at ${at})`,
    ...(call && { handledCall: call.id }),
  };
  return resultOfRule(name, told, judged, holdsDetail);
}

/** After healing and a quiet time, every member must answer a read. */
function finalOf(world: World): CheckResult {
  const name = "final-reads";
  const missing = world.missing?.map(({ text }) => text) ?? ["the run ended before the final reads"];
  const judged = world.hosts.length * 2;
  if (missing.length === 0) {
    const detail = "every member answered a final read and returned its hash";
    return { name, verdict: "holds", detail, violations: [], judged };
  }
  const violations = missing.map((text) => ({ rule: "final-read-missing", text, calls: [], watches: [] }));
  return { name, verdict: "violated", detail: missing[0] ?? "", violations, judged };
}

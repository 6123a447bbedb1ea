/*
 * A failed plan as the cuts see it: without all that follows its violation, and with what its run has shown about each part.
 */
import type { Random } from "../../../core/index.ts";
import type { Fault } from "../../plan/faults/faults.ts";
import type { Plan, PlannedCall } from "../../plan/plan.ts";
import { roundsOf } from "../../plan/rounds.ts";
import { someOf, withProbability } from "../../random-values.ts";
import { provesProgress } from "../../workloads/index.ts";
import { keepingExercises } from "./exercise-cuts.ts";
import { withMadeCalls, withRevisionsKept } from "./made-plan.ts";
import { callIdOf, type Failure, type Part, type PartId, partsOf, withoutParts } from "./plan-parts.ts";
import { callsOf, withoutSpan } from "./shrink-plan.ts";

/** The input of every cut. */
export interface FailedPlan {
  /** The plan of the run. The history numbers the faults by their positions in it. */
  readonly whole: Plan;
  /** The part of it that the failure can need. */
  readonly plan: Plan;
  /** Those parts of `plan` that a cut may remove. */
  readonly parts: readonly Part[];
  readonly failure: Failure;
  readonly random: Random;
}

/** The failed plan of a store file, with the faults that a cut may add. */
export interface FailedStore extends FailedPlan {
  readonly operations: readonly string[];
  /** Whether the store promises to survive the fault. */
  readonly allows: (fault: Fault) => boolean;
}

/** The fault phase goes on for this time after the violation. */
const aftermathMs = 200;
/** A violation can need the checkpoint after it, or the answers to calls in flight. */
const longAftermathMs = 2_500;

/** @param misses how often the used part has lost the failure. After one miss it is longer, and after two it is the whole plan */
export function failedPlanOf(whole: Plan, failure: Failure, random: Random, misses: number): FailedPlan {
  // A call that has waited for a checkpoint has no time in the plan that would repeat it exactly.
  const timed = misses > 0 || roundsOf(whole).length > 1 ? whole : withMadeCalls(whole, failure);
  const probes = probesOf(whole).map(callIdOf);
  const parts = partsOf(timed, failure).filter(({ id }) => !probes.includes(id));
  const plan = (misses > 1 ? undefined : usedPartOf(timed, parts, failure, misses * longAftermathMs)) ?? timed;
  const left = new Set<PartId>([...plan.faults.map(({ fault }) => fault), ...callsOf(plan.clients).map(callIdOf)]);
  return { whole, plan, failure, random, parts: parts.filter(({ id, family }) => family === "watch" || left.has(id)) };
}

/** Returns the plan without these parts, or undefined if that would be invalid. */
export function without({ plan, failure }: FailedPlan, ids: Iterable<PartId>): Plan | undefined {
  const rest = withoutParts(plan, new Set(ids));
  return rest && withRevisionsKept(rest, failure.history);
}

/** The calls that the violation neither names nor builds on. */
export const loadOf = ({ parts }: FailedPlan): Part[] =>
  parts.filter(({ family, role }) => family === "call" && role !== "evidence" && role !== "support");

export const idsOf = (parts: readonly Part[]): PartId[] => parts.map(({ id }) => id);

/** The node that the violation blames, or else any. */
export function harmedNodeOf({ plan, failure, random }: FailedPlan): string | undefined {
  const { suspects = [] } = failure;
  const isTrusted = suspects.length > 0 && withProbability(random, 85);
  return someOf(random, isTrusted ? suspects : plan.members.map(({ name }) => name), 1)[0];
}

/** These audits follow the final reads, so the run before them is the same without them. */
export const lateAudits = ["restarts", "idle"];

/** Each attempt is shorter without audits. The one that has failed stays. Returns the same object if none goes. */
export function withoutAudits(plan: Plan, { check }: Failure, names: readonly string[]): Plan {
  const audits = plan.audits?.filter((name) => name === check || !names.includes(name));
  return audits === undefined || audits.length === plan.audits?.length ? plan : { ...plan, audits };
}

/** One early write after the faults stays, because it ends most runs soon. If it fails, the run makes writes of its own. */
function probesOf({ clients, phases: { safetyMs, progressBoundMs } }: Plan): PlannedCall[] {
  const writes = callsOf(clients).filter(
    (call) => call.atMs >= safetyMs + progressBoundMs / 20 && provesProgress(call.operation),
  );
  return [...writes.filter(({ operation }) => operation.op !== "txn"), ...writes].slice(0, 1);
}

/** The plan up to its violation, without the calls that the run has not made. */
function usedPartOf(plan: Plan, parts: readonly Part[], failure: Failure, furtherMs: number): Plan | undefined {
  const { safetyMs } = plan.phases;
  const endMs = Math.ceil(failure.shownMs ?? Infinity);
  const lastMs = Math.min(endMs, failure.reachedMs ?? safetyMs);
  const roundEndMs = roundsOf(plan).find(({ untilMs }) => lastMs <= untilMs)?.untilMs ?? safetyMs;
  const unused = parts.filter(
    ({ family, role, atMs }) => family === "call" && (role === "unused" || atMs > endMs + furtherMs),
  );
  const early = keepingExercises(plan, (_, list) => list === "during" || failure.needsLateExercises === true);
  const isEarly = lastMs < safetyMs && furtherMs === 0;
  // A failed checkpoint ends the fault phase, so no later fault can be needed.
  const reachedMs = Math.min(safetyMs, (failure.reachedMs ?? safetyMs) + 1);
  const used = withoutParts(withoutAudits(early, failure, isEarly ? lateAudits : []), new Set(idsOf(unused)));
  const fromMs = Math.min(reachedMs, Math.min(roundEndMs, endMs + aftermathMs) + furtherMs);
  return used && withoutSpan(used, { fromMs, toMs: safetyMs });
}

/*
 * Runs a small scope, either from a seed, which produces a plan, or from such a plan.
 */

import { InvariantViolation } from "../../../core/index.ts";
import type { BrokenRule } from "../../../scenarios/check/verdict.ts";
import { type StepPlan, stepPlanFormat, stepPlanVersion } from "../../../scenarios/plan/step-plan.ts";
import { SimRandom } from "../../machine/random.ts";
import type { Variation } from "../scope.ts";
import { RuleError, type SmallScope, type StepWorld, type WorldStart } from "./small-scope.ts";

/** A run of a small scope that has ended. */
export interface StepRun<Setup = unknown, Step = unknown> {
  /** Ends with the step that broke a rule, if one did. */
  readonly plan: StepPlan<Setup, Step>;
  readonly events: number;
  readonly digest: number;
  /** See {@link StepWorld.limit}. */
  readonly limit: string | undefined;
  /** See {@link StepWorld.isBlocked}. */
  readonly isBlocked: boolean;
  readonly broken: BrokenRule | undefined;
}

/** Follows a run without changing it. */
export interface StepObserver {
  readonly trace?: WorldStart<unknown>["trace"];
  /** Called before each step with its number, from 1, and with undefined before the final checks. */
  readonly onStep?: (number: number | undefined) => void;
  /** Receives the world before its first step. */
  readonly onWorld?: (world: Pick<StepWorld<never>, "beliefs" | "snapshots">) => void;
}

/** A variation explores the steps right after its moment. Later steps find no more bugs than a new seed does. */
const variationStepsMax = 80;

/** @param options.variations in ascending order of `at` */
export function runSeed<Setup, Step>(
  scope: SmallScope<Setup, Step>,
  seed: number,
  options: StepObserver & { readonly variations?: readonly Variation[] } = {},
): StepRun<Setup, Step> {
  const setup = scope.generateSetup(new SimRandom(seed).fork("setup"));
  const parts = [{ at: 0, seed }, ...(options.variations ?? [])];
  return run(scope, { setup, seed, ...options }, (world, perform) => {
    for (const [position, part] of parts.entries()) {
      const until = parts[position + 1]?.at ?? (position > 0 ? part.at + variationStepsMax : Number.POSITIVE_INFINITY);
      for (const step of world.generateSteps(new SimRandom(part.seed).fork("steps"))) if (perform(step) >= until) break;
    }
  });
}

/** Performs the steps of a plan and then the final checks, up to the first broken rule. */
export function runSteps<Setup, Step>(
  scope: SmallScope<Setup, Step>,
  { setup, seed, steps }: StepPlan<Setup, Step>,
  observer: StepObserver = {},
): StepRun<Setup, Step> {
  return run(scope, { setup, seed, ...observer }, (_world, perform) => steps.forEach(perform));
}

/** @param drive calls `perform` for each step, which returns the number of steps so far */
function run<Setup, Step>(
  scope: SmallScope<Setup, Step>,
  { setup, seed, trace, onStep, onWorld }: StepObserver & { readonly setup: Setup; readonly seed: number },
  drive: (world: StepWorld<Step>, perform: (step: Step) => number) => void,
): StepRun<Setup, Step> {
  const steps: Step[] = [];
  let world: StepWorld<Step> | undefined;
  let broken: BrokenRule | undefined;
  try {
    world = scope.start({ setup, seed, trace });
    onWorld?.(world);
    drive(world, (step) => {
      steps.push(step);
      onStep?.(steps.length);
      world?.perform(step);
      return steps.length;
    });
    onStep?.(undefined);
    world.finish();
  } catch (error) {
    broken = brokenRuleOf(error);
  }
  return {
    plan: { format: stepPlanFormat, version: stepPlanVersion, scope: scope.name, seed, setup, steps },
    events: world?.events ?? 0,
    digest: (world?.digest ?? 0) >>> 0,
    limit: world?.limit,
    isBlocked: world?.isBlocked ?? false,
    broken,
  };
}

/** Any error fails the run, as it would end a real member. */
function brokenRuleOf(error: unknown): BrokenRule {
  if (error instanceof RuleError) {
    const { rule, message: text, member } = error;
    return member === undefined ? { rule, text } : { rule, text, member };
  }
  if (error instanceof InvariantViolation) return { rule: "assertion", text: error.message, message: error.text };
  return { rule: "exception", text: (error instanceof Error && error.stack) || String(error), message: String(error) };
}

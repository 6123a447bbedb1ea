/*
 * Makes an ordinary scope of a small one. Its results have the same form as those of a cluster.
 */

import { type BrokenRule, resultOfRule } from "../../../scenarios/check/verdict.ts";
import type { StepPlan } from "../../../scenarios/plan/step-plan.ts";
import { shrinkSteps } from "../../../scenarios/search/shrink/shrink-steps.ts";
import { listOf } from "../../../scenarios/shape.ts";
import type { RunResult, StoryStep, Trace } from "../../../scenarios/verdict/run-result.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { SimRandom } from "../../machine/random.ts";
import { essentialsOf } from "../recording/recorder.ts";
import { defaultMode, type OnClock, type RunMode, type Scope, type Variation } from "../scope.ts";
import { recordSteps, snapshotsOfSteps } from "./recording.ts";
import { runSeed, runSteps, type StepRun } from "./run-steps.ts";
import type { SmallScope } from "./small-scope.ts";

/** A seed with its variations. The run generates the steps. */
interface StepDraft {
  readonly seed: number;
  readonly variations: readonly Variation[];
}

export function scopeOfSteps(small: SmallScope): Scope<StepPlan, StepDraft> {
  const told = (plan: StepPlan, mode: RunMode) => ({ ...resultOf(small, plan, mode), story: storyOf(small, plan) });
  return {
    name: small.name,
    isSmall: true,
    variedScenario: small.name,
    generate: ({ seed }) => ({ seed, variations: [] }),
    vary: ({ seed, variations }, variation) => ({ seed, variations: [...variations, variation] }),
    run: (plan, mode = defaultMode) => resultOf(small, plan, mode),
    simulate: (plan, mode, onClock) => {
      const result = resultOf(small, plan, mode, onClock);
      return { hasFailed: result.verdict !== "holds", check: () => result };
    },
    sizeOf: ({ steps }) => steps.length,
    shrink: (smallest) => shrinkSteps(small, smallest, new SimRandom(smallest.plan.seed).fork("shrink")),
    explain: (plan, mode = defaultMode) => ({ ...told(plan, mode), trace: essentialsOf(recordSteps(small, plan)) }),
    stepText: (step) => small.tell(step).text,
    trace: (plan) => traceOf(small, plan),
    record: (plan, mode) => ({
      result: told(plan, mode),
      trace: recordSteps(small, plan),
      snapshotsAt: (position) => snapshotsOfSteps(small, plan, position),
    }),
    issueOf: ({ setup, steps }) =>
      small.setupShape(setup, "plan.setup") ?? listOf(small.stepShape)(steps, "plan.steps"),
  };
}

function resultOf(
  small: SmallScope,
  given: StepPlan | StepDraft,
  { verify }: RunMode,
  onClock?: OnClock,
): RunResult<StepPlan> {
  const startedMs = performance.now();
  let step = 0;
  onClock?.(() => step);
  const onStep = (number = 0): void => {
    step = number;
  };
  const first =
    "steps" in given
      ? runSteps(small, given, { onStep })
      : runSeed(small, given.seed, { variations: given.variations, onStep });
  const { plan, events, digest, limit, isBlocked, broken } = first;
  const checks = [resultOfRule("rules", broken, events, "no rule was broken")];
  if (verify) checks.push(resultOfRule("repeatable", differenceOf(small, first), events, "two runs of the plan agree"));
  return {
    scope: plan.scope,
    scenario: plan.scope,
    seed: plan.seed,
    world: "sim",
    target: "faultline",
    plan,
    history: [],
    ...verdictOfRun({ checks, history: [] }),
    digest: digest.toString(16).padStart(8, "0"),
    events,
    wallMs: Math.round(performance.now() - startedMs),
    operations: plan.steps.length,
    ...(limit === undefined ? {} : { limit }),
    ...(isBlocked ? { blocked: true } : {}),
  };
}

function differenceOf(small: SmallScope, first: StepRun): BrokenRule | undefined {
  const [one, other] = [first, runSteps(small, first.plan)].map(
    ({ events, digest, broken }) => `${events} events, digest ${digest.toString(16)}, ${broken?.rule ?? "holds"}`,
  );
  return one === other ? undefined : { rule: "runs-differ", text: `two runs of the plan differ: ${one}; ${other}` };
}

/** Runs the plan, and tells each step with the beliefs of the members after it. */
function storyOf(small: SmallScope, plan: StepPlan): StoryStep[] {
  const story: StoryStep[] = [];
  let current: StoryStep = { kind: "step", text: small.setupText(plan.setup) };
  let world: { readonly beliefs: string } | undefined;
  const ended = (): StoryStep => (world === undefined ? current : { ...current, beliefs: world.beliefs });
  const { broken } = runSteps(small, plan, {
    onWorld: (started) => {
      world = started;
    },
    onStep: (planStep) => {
      story.push(ended());
      current =
        planStep === undefined
          ? { kind: "step", text: small.finishText(plan.setup) }
          : { ...small.tell(plan.steps[planStep - 1]), planStep };
    },
  });
  return [...story, broken === undefined ? ended() : { ...ended(), isEvidence: true }];
}

function traceOf(small: SmallScope, plan: StepPlan): Trace {
  const parts: { title: string; events: string[] }[] = [{ title: "start", events: [] }];
  const { broken } = runSteps(small, plan, {
    trace: (line) => parts.at(-1)?.events.push(line),
    onStep: (number) => {
      const title = number === undefined ? "final checks" : `${number}. ${JSON.stringify(plan.steps[number - 1])}`;
      parts.push({ title, events: [] });
    },
  });
  return { parts, broken };
}

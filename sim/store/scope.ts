/*
 * The store scope: keys, transactions, watches, leases, compaction and users against reference models, without Raft.
 */

import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import { commandText } from "../recording/snapshots.ts";
import { runSteps } from "../steps/run-steps.ts";
import type { PartialScope, WorldStart } from "../steps/small-scope.ts";
import { generateSetup } from "./generate/setup.ts";
import type { Settings, StoreSetup, StoreStep } from "./plan.ts";
import { setupShape, stepShape } from "./plan-shape.ts";
import { observationOf } from "./recording.ts";
import { finishText, setupText, tell } from "./story.ts";
import { toCluster } from "./to-cluster.ts";
import { StoreWorld } from "./world.ts";

export const storeScope: PartialScope<StoreSetup, StoreStep> = {
  name: "store",
  setupShape,
  stepShape,
  generateSetup,
  start: (options) => new StoreWorld(options),
  setupText,
  tell,
  finishText,
  simplerSetups,
  entryText: commandText,
  observationOf,
  toCluster: (plan, attempt) => toCluster(plan, revisionsOf(plan), attempt),
};

function simplerSetups(setup: StoreSetup): readonly StoreSetup[] {
  const { n2, ...alone } = setup;
  const withoutOne = (settings: Settings): Settings[] =>
    Object.keys(settings).map((left) => Object.fromEntries(Object.entries(settings).filter(([name]) => name !== left)));
  return [
    ...(n2 === undefined ? [] : [alone, ...withoutOne(n2).map((fewer) => ({ ...setup, n2: fewer }))]),
    ...withoutOne(setup.n1).map((n1) => ({ ...setup, n1 })),
  ];
}

/** Runs the plan, and returns for each step the revision that the model has for its member before it. */
function revisionsOf(plan: StepPlan<StoreSetup, StoreStep>): readonly number[] {
  const revisions: number[] = [];
  let world: StoreWorld | undefined;
  const start = (options: WorldStart<StoreSetup>): StoreWorld => {
    world = new StoreWorld(options);
    return world;
  };
  const onStep = (): void => {
    const step = plan.steps[revisions.length];
    if (step !== undefined && world !== undefined)
      revisions.push(world.revisionAt("member" in step ? step.member : "n1"));
  };
  runSteps({ ...storeScope, start }, plan, { onStep });
  return revisions;
}

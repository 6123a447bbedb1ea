/*
 * The store scope: keys, transactions, watches, leases, compaction and users against reference models, without Raft.
 */

import { commandText } from "../recording/snapshots.ts";
import type { SmallScope } from "../steps/small-scope.ts";
import { generateSetup } from "./generate/setup.ts";
import type { Settings, StoreSetup, StoreStep } from "./plan.ts";
import { setupShape, stepShape } from "./plan-shape.ts";
import { observationOf } from "./recording.ts";
import { finishText, setupText, tell } from "./story.ts";
import { StoreWorld } from "./world.ts";

export const storeScope: SmallScope<StoreSetup, StoreStep> = {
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

/*
 * The server scope: every call of the API at whole members, against the model of the store scope.
 */
import { commandText } from "../recording/snapshots.ts";
import type { SmallScope } from "../steps/small-scope.ts";
import { generateSetup } from "./generate.ts";
import { type ServerSetup, type ServerStep, setupShape, stepShape } from "./plan.ts";
import { finishText, observationOf, setupText, tell } from "./story.ts";
import { ServerWorld } from "./world.ts";

export const serverScope: SmallScope<ServerSetup, ServerStep> = {
  name: "server",
  setupShape,
  stepShape,
  generateSetup,
  start: (options) => new ServerWorld(options),
  setupText,
  tell,
  finishText,
  simplerSetups,
  simplerSteps: (step) => ("member" in step && step.member !== "n1" ? [{ ...step, member: "n1" }] : []),
  entryText: commandText,
  observationOf,
};

function simplerSetups(setup: ServerSetup): readonly ServerSetup[] {
  const settings = Object.entries(setup.settings);
  return [
    ...(setup.members > 1 ? [{ ...setup, members: 1 }] : []),
    ...(setup.finalCheck === "heal" ? [] : [{ ...setup, finalCheck: "heal" } as const]),
    ...settings.map((left) => ({ ...setup, settings: Object.fromEntries(settings.filter((each) => each !== left)) })),
  ];
}

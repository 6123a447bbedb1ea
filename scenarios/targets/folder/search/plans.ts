/*
 * The plans of a folder without faults, and the shrinking of any of its plans.
 */

import type { PlannedCommands } from "../../../plan/folder-plan.ts";
import { commandsIn, folderIn, type Plan, planFormat, planVersion } from "../../../plan/plan.ts";
import { plainLink } from "../../../search/generate/generate-plan.ts";
import type { Attempts, PlanList, SmallestPlan } from "../../../search/shrink/smallest-plan.ts";
import { commandsOf, hostOfSuite, machinesOf, type TestFolder } from "../folder.ts";
import { ordersOfDrivers } from "./orders.ts";

/** The scenario of all plans of folders. */
export const folderScenario = "folder-faults";

/** One plan for each set-up with each singleton driver, and with each order of all other drivers. */
export function baselinesOf(folder: TestFolder, seed: number): Plan[] {
  const mixed = ordersOfDrivers(folder, seed);
  const singles = commandsOf(folder, "singleton_driver").map((name) => [name]);
  const loads = mixed.flat().length > 0 || singles.length === 0 ? [...singles, ...mixed] : singles;
  const setUps = commandsOf(folder, "first").map((first) => ({ first }));
  return (setUps.length > 0 ? setUps : [{}]).flatMap((setUp) =>
    loads.map((drivers) => ({
      format: planFormat,
      version: planVersion,
      scenario: folderScenario,
      seed,
      members: machinesOf(folder).map((name) => ({ name, config: {}, clockOffsetMs: 0, clockDriftPpm: 0 })),
      link: plainLink,
      syncMs: { min: 1, max: 3 },
      target: {
        kind: "folder",
        folder: { target: folder.target, hash: folder.hash },
        commands: {
          ...setUp,
          starts: [...commandsOf(folder, "anytime"), ...drivers].map((name) => ({ atMs: 0, name })),
          pointFaults: [],
          sharesFiles: folder.checks !== "separate",
          ...(hostOfSuite(folder) !== undefined && { sparesSuite: true }),
        },
      },
      faults: [],
      clients: [],
      watches: [],
      phases: { safetyMs: 0, progressBoundMs: folder.commandMs, settleMs: 0 },
      checks: [],
    })),
  );
}

/** Replaces some parts of the plan's commands. */
export const withCommands = <Kind extends Plan>(plan: Kind, changes: Partial<PlannedCommands>): Kind => ({
  ...plan,
  target: { ...folderIn(plan), commands: { ...commandsIn(plan), ...changes } },
});

/** Says why the plan cannot run on this folder. */
export function misfitOf({ target, members }: Plan, folder: TestFolder): string | undefined {
  if (target.kind !== "folder") return "the plan is not one of a folder";
  const names = [target.commands.first ?? [], target.commands.starts.map(({ name }) => name)].flat();
  const missing = names.find((name) => !folder.commands.includes(name));
  if (missing !== undefined) return `the plan needs the command ${missing}`;
  const machines = members.map(({ name }) => name).join(", ");
  return machines === machinesOf(folder).join(", ") ? undefined : `the plan needs the machines ${machines}`;
}

const lists: readonly PlanList<Plan>[] = [
  {
    length: ({ faults }) => faults.length,
    without: (plan, from, count) => ({ ...plan, faults: plan.faults.toSpliced(from, count) }),
  },
  ...(["pointFaults", "starts"] as const).map(
    (list): PlanList<Plan> => ({
      length: (plan) => commandsIn(plan)[list].length,
      without(plan, from, count) {
        const rest = commandsIn(plan)[list].toSpliced(from, count);
        // Without any driver, a check may fail in the same words for another reason.
        return rest.length === 0 ? undefined : withCommands(plan, { [list]: rest });
      },
    }),
  ),
];

/** The number of its faults and starts. */
export const sizeOfFolderPlan = (plan: Plan): number => lists.reduce((sum, list) => sum + list.length(plan), 0);

/** Removes faults and starts. */
export const shrinkFolderPlan = (smallest: SmallestPlan<Plan>): Attempts<Plan> =>
  smallest.repeat(() => smallest.removeItems(lists));

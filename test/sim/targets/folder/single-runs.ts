/*
 * Makes single runs of a folder with services.
 */
import assert from "node:assert";
import { join } from "node:path";
import type { PointFault } from "../../../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { keptFolder } from "../../../../sim/targets/folder/subject.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { runOnGuests } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { writeBusyBoxImage } from "../../../kit/images.ts";
import { folderWith } from "./scripts.ts";

type Files = Parameters<typeof folderWith>[0];

/** A service of `composeFolder` that runs this line. */
export const sh = (line: string) => ({ image: "app:1", command: ["sh", "-c", line] });

/** Its image has BusyBox. */
export function composeFolder(services: object, files: Files, imageFiles: Files = {}): string {
  const path = folderWith({ ...files, "compose.json": JSON.stringify({ services }).replaceAll("$", "$$$$") });
  writeBusyBoxImage(join(path, "images"), "app:1", { files: imageFiles });
  return path;
}

/** The faults come during the drivers. */
export async function writtenPlanOf(
  target: string,
  faults: readonly Omit<PointFault, "during">[] = [],
  changes: Partial<Plan> = {},
): Promise<Plan> {
  const guest = await guestOfTarget(target);
  assert(guest?.kind === "folder");
  const [baseline] = baselinesOf(keptFolder(guest.folder), 1);
  assert(baseline);
  const pointFaults = faults.map((it) => ({ ...it, during: "drivers" as const }));
  return withCommands({ ...subjectOf(guest).complete(baseline), ...changes }, { pointFaults });
}

/** Runs such a plan. */
export async function runOf(...written: Parameters<typeof writtenPlanOf>) {
  const { result, reached } = await runOnGuests(await writtenPlanOf(...written), defaultMode, {});
  return {
    verdict: result.verdict,
    details: result.checks.map(({ verdict, detail }) => `${verdict} ${detail}`).join("\n"),
    violations: result.checks.flatMap(({ violations }) => violations),
    untested: result.untested ?? [],
    lines: result.logLines?.map(({ text }) => text),
    points: reached.survey?.points
      .filter(({ during, call }) => during === "drivers" && call !== "end")
      .map((it) => `${it.node} ${it.call} ${it.receiver ?? it.subject}`),
  };
}

/*
 * Runs the store of server/ in each world.
 */

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { scenario } from "../../../scenarios/search/authoring/define-scenario.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { expectTrueReportsIn, expectTrueSteps } from "../true-steps.ts";

export type World = "wasm" | "native" | "drill";

/** What differs from a correct store of keys whose only node is killed once. */
export interface Case extends Partial<Pick<Plan, "faults" | "audits" | "checks">> {
  /** Of server/store.mjs. */
  readonly settings?: { readonly [name: string]: string };
}

export const restartOf = (node: string) => [at(500).kill(node), at(600).restart(node)];
export const shutdown = [at(500).shutDown("n1", { withinMs: 1_000 }), at(600).restart("n1")];

/** The text of `--target`. */
export function targetOf(settings: Case["settings"]): string {
  const pairs = Object.entries({ flaw: "none", ...settings }).map((pair) => pair.join("="));
  return `${join(import.meta.dirname, "server/store.mjs")}:${pairs.join()}`;
}

/** Runs the command in a new folder with these files. */
export const faultline = (args: readonly string[], files = {}) =>
  spawnSync(process.execPath, [builtProgram, ...args], { cwd: temporaryFolder(files), encoding: "utf8" });

/** server/main.go logs it at each start. */
const firstLine = "INFO the lease ends at 2026-01-01T00:05:00Z";

/** Only a drill has a trial before the run. */
export async function runIn(
  world: World,
  { settings, faults = restartOf("n1"), audits = [], checks }: Case,
): Promise<Pick<RunResult, "verdict" | "checks" | "untested" | "overrun" | "excused">> {
  const given = scenario({ name: "checked", faults, durationMs: 1_500, ...(checks && { checks }) });
  const target = targetOf(settings);
  if (world !== "drill") {
    const subject = subjectOf((await guestOfTarget(target, world)) ?? expect.unreachable("a store is a guest"));
    const run = await guestScope.explain({ ...subject.planOf(given, 1), audits });
    expect(run.trace).toContainEqual(expect.objectContaining({ text: firstLine, sinceStartMs: expect.any(Number) }));
    expectTrueSteps(run, target);
    return run;
  }
  const files = { "plan.json": serialisePlan({ ...generateDrill(given, 1), audits }) };
  const out = temporaryFolder();
  const { stderr } = faultline(["drill", "--plan", "plan.json", "--target", target, "--out", out], files);
  const directory = readdirSync(out).find((name) => name.startsWith(given.name)) ?? expect.unreachable(stderr);
  expectTrueReportsIn(out);
  return JSON.parse(readFileSync(join(out, directory, "verdict.json"), "utf8"));
}

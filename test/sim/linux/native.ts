/*
 * What the tests of native guests share.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect } from "vitest";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { processor } from "../../../sim/linux/processor/current.ts";
import { whyNoNativeGuests } from "../../../sim/linux/support.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";

/** Returns why these tests must be skipped, or undefined. Throws in CI, where they must run. */
export function whyNotNative(): string | undefined {
  const lacksCompiler = spawnSync("gcc", ["--version"]).status !== 0;
  const reason = whyNoNativeGuests() ?? (lacksCompiler ? "gcc is not installed (Debian package gcc)" : undefined);
  if (reason !== undefined && process.env["CI"] === "true") throw new Error(`native guests cannot run: ${reason}`);
  return reason;
}

/** Returns why a test of one processor's code or digests must be skipped, or undefined. */
export const whyNotOn = (name: typeof processor.names.text): string | undefined =>
  processor.names.text === name ? undefined : `its code or its digests are those of ${name}`;

/** The first calls of the trial, with these faults. */
export async function shortPlan(target: string, faults: Plan["faults"] = []): Promise<Plan> {
  const subject = subjectOf((await guestOfTarget(target)) ?? expect.unreachable("a store is a guest"));
  return { ...(subject.trial?.().plans[0] ?? expect.unreachable("a store has a trial")), faults };
}

/** Compiles a C file of this folder into that folder, and returns the path of the program. */
export function compiledC(name: string, folder: string): string {
  const path = join(folder, name);
  execFileSync("gcc", ["-O1", "-w", "-pthread", "-o", path, join(import.meta.dirname, `${name}.c`)]);
  return path;
}

/*
 * Runs relay.mjs through `runScenario`.
 */

import { join } from "node:path";
import { expect } from "vitest";
import { scenario } from "../../../../index.ts";
import type { ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { runScenario } from "../../../../sim.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** The store file. */
export const file = join(import.meta.dirname, "relay.mjs");
/** Two seconds of calls. */
export const load = scenario({ name: "relay", durationMs: 2_000 });
/** Of the node that has the keys. */
export const powerLoss = (atMs: number): ProgramFault => ({
  atMs,
  fault: { fault: "kill", target: "n1", powerLoss: true },
  forMs: 100,
});

/** Simulates seed 1 with these faults. */
export async function runOf(mode: string, faults: readonly ProgramFault[]) {
  const [run] = await runScenario(load, { target: `${file}:mode=${mode}`, faults, out: temporaryFolder() });
  return run;
}

/** The mistake of that mode gets this verdict, and does not harm the next run of its thread. */
export async function expectVerdict(mode: string, verdict: string, message: RegExp): Promise<void> {
  const run = await runOf(mode, [powerLoss(1_900)]);
  expect({ verdict: run?.verdict, failure: run?.failure }).toEqual({
    verdict,
    failure: expect.stringMatching(message),
  });
  expect(run?.failure).toContain(`replay ${join(run?.report ?? "", "../plan.json")}`);
  expect((await runOf("correct", [powerLoss(1_900)]))?.verdict).toBe("holds");
}

/*
 * Checks that a run of a native program repeats on this computer's processor.
 */
import { join } from "node:path";
import { expect } from "vitest";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { planFileText } from "../../../../scenarios/plan/plan-format.ts";
import { runOnGuests } from "../../../../sim/targets/scope.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** Runs the plan, and then replays its file with the same digest. Returns the exit code and the report of the replay. */
export async function replayed(plan: Plan): Promise<string> {
  const { digest = expect.unreachable("a simulated run has a digest") } = (await runOnGuests(plan)).result;
  const out = temporaryFolder({ "plan.json": planFileText(plan) });
  const words = ["replay", join(out, "plan.json"), "--json", "--verbose", "--out", out];
  const { code, stdout, stderr } = await printedBy(() => run(words));
  expect(stdout, stderr).toContain(`"digest":"${digest}"`);
  return `exit code ${code}\n${stderr}`;
}

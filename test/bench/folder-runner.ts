/*
 * Makes runs of a folder without faults, one for each seed that its parent sends, and answers with its CPU seconds.
 */
import assert from "node:assert";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import type { RunCost } from "./folder-costs.ts";

const [target = ""] = process.argv.slice(2);
const built = (path: string) => import(join(import.meta.dirname, "../../dist", `${path}.js`));
const targets: typeof import("../../sim/targets/guest-targets.ts") = await built("sim/targets/guest-targets");
const { subjectOf }: typeof import("../../sim/targets/subject-of.ts") = await built("sim/targets/subject-of");
const { guestScope }: typeof import("../../sim/targets/scope.ts") = await built("sim/targets/scope");
const plans: typeof import("../../scenarios/targets/folder/search/plans.ts") = await built(
  "scenarios/targets/folder/search/plans",
);
const folders: typeof import("../../sim/targets/folder/subject.ts") = await built("sim/targets/folder/subject");
const guest = await targets.guestOfTarget(target);
assert(guest?.kind === "folder");
const folder = folders.keptFolder(guest.folder);

process.on("message", async (seed: number) => {
  const [bare] = plans.baselinesOf(folder, seed);
  assert(bare);
  const [plan, beganS, began] = [subjectOf(guest).complete(bare), cpuS(), process.cpuUsage()];
  const { checks } = await guestScope.run(plan, { verify: false, invariants: true, isAttempt: true });
  assert.deepStrictEqual(
    checks.filter(({ verdict, lacksEvidence }) => verdict !== "holds" && !lacksEvidence),
    [],
  );
  const { user, system } = process.cpuUsage(began);
  process.send?.({ cpuS: cpuS() - beganS, ownS: (user + system) / 1e6 } satisfies RunCost);
});
process.send?.("ready");

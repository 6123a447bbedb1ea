/*
 * Makes runs of a folder without faults with the build in a given folder, one for each seed that its parent sends.
 */
import assert from "node:assert";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";

/** The answer to a seed. */
export interface FolderCost {
  readonly cpuS: number;
  /** Without the guests. */
  readonly ownS: number;
}

const [dist = "", target = ""] = process.argv.slice(2);
const built = (path: string) => import(join(dist, `${path}.js`));
const targets: typeof import("../../sim/campaign/guest-targets.ts") = await built("sim/campaign/guest-targets");
const { subjectOf }: typeof import("../../sim/guest/subject-of.ts") = await built("sim/guest/subject-of");
const { guestScope }: typeof import("../../sim/guest/scope.ts") = await built("sim/guest/scope");
const plans: typeof import("../../scenarios/folder/search/plans.ts") = await built("scenarios/folder/search/plans");
const folders: typeof import("../../sim/guest/servers/folder/subject.ts") = await built(
  "sim/guest/servers/folder/subject",
);
const guest = await targets.guestOfTarget(target);
assert(guest?.folder);
const folder = folders.keptFolder(guest.folder);

process.on("message", async (seed: number) => {
  const [bare] = plans.baselinesOf(folder, seed);
  assert(bare);
  const [plan, beganS, began] = [subjectOf(guest).complete(bare), cpuS(), process.cpuUsage()];
  const { checks } = await guestScope.run(plan, { verify: false, invariants: true, isAttempt: true });
  const { user, system } = process.cpuUsage(began);
  assert.deepStrictEqual(
    checks.filter(({ verdict, lacksEvidence }) => verdict !== "holds" && !lacksEvidence),
    [],
  );
  process.send?.({ cpuS: cpuS() - beganS, ownS: (user + system) / 1e6 } satisfies FolderCost);
});
process.send?.("ready");

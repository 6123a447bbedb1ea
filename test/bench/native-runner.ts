/*
 * Runs plans of one target with the build in a given folder, and reports the CPU time of each. `native-cost.ts` starts it.
 */
import { join } from "node:path";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { cpuS } from "./cost/cpu-time.ts";

/** With a plan, the runner takes its calls and faults in place of those of the seed. */
export interface RunOrder {
  readonly seed: number;
  readonly plan?: Plan;
}

/** The answer to an order. */
export interface RunCost {
  readonly plan: Plan;
  readonly cpuS: number;
  readonly verdict: string;
}

const [dist = "", target] = process.argv.slice(2);
const built = (path: string) => import(join(dist, "sim", path));
const targets: typeof import("../../sim/campaign/guest-targets.ts") = await built("campaign/guest-targets.js");
const { subjectOf }: typeof import("../../sim/guest/subject-of.ts") = await built("guest/subject-of.js");
const { guestScope }: typeof import("../../sim/guest/scope.ts") = await built("guest/scope.js");
const guest = await targets.guestOfTarget(target);
if (guest === undefined) throw new Error(`${target} is no guest`);
const { planOf, searched } = subjectOf(guest);

process.on("message", async ({ seed, plan: given }: RunOrder) => {
  const own = planOf(searched, seed);
  const plan = { ...own, ...given, ...(own.store && { store: own.store }) };
  const beganS = cpuS();
  const { verdict } = await guestScope.run(plan, { verify: false, invariants: true, isAttempt: true });
  process.send?.({ plan, verdict, cpuS: cpuS() - beganS } satisfies RunCost);
});
process.send?.("ready");

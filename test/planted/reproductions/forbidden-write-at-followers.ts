/*
 * All members deny a write without permission. The generated users send such writes, and the check of linearizability
 * notices a member that applies one. The simulator's own invariants are off, because drills do not have them.
 */
import { expect } from "vitest";
import usersAndRoles from "../../../scenarios/catalog/auth/users-and-roles.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";

export function reproduce(): void {
  const plan = planOf(
    { ...usersAndRoles, faults: () => [], durationMs: { sim: [3_000], real: 3_000 }, shortRun: undefined },
    1,
  );
  const { checks } = runPlan(plan, { invariants: false });
  expect(checks.find(({ name }) => name === "linearizable")).toMatchObject({ verdict: "holds" });
}

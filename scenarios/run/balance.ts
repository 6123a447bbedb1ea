/*
 * Asserts that a complete run has lost nothing on its way to the verdict. A path that forgets a fault, a check or the end
 * of a process would let a broken server hold, so it is an internal error.
 */

import type { CheckResult } from "../check/verdict.ts";
import type { PlannedFault } from "../plan/faults/faults.ts";
import { type Plan, traitsOfTarget } from "../plan/plan.ts";
import type { Untested } from "../verdict/untested.ts";
import { commandsRow, nodeChecksOf } from "./checks/table.ts";

/** What a run has done with its plan. */
export interface Accounts {
  readonly plan: Plan;
  readonly checks: readonly CheckResult[];
  readonly untested: readonly Untested[];
  /** The planned faults that were neither made nor skipped with a reason. */
  readonly openFaults: readonly PlannedFault[];
  /** The nodes that had a process at the end, according to the world and according to the reported starts and ends. */
  readonly running: { readonly seen: readonly string[]; readonly counted: readonly string[] };
}

/** @throws Error that names each lost part */
export function assertBalance({ plan, checks, untested, openFaults, running }: Accounts): void {
  const isAccounted = (name: string): boolean => [...checks, ...untested].some((each) => each.name === name);
  const wanted = [
    ...plan.checks,
    ...nodeChecksOf(plan).map(({ name }) => name),
    ...(traitsOfTarget(plan.target).hasClients ? [] : [commandsRow.name]),
    ...(plan.requires ?? []),
    ...(plan.meant === undefined ? [] : [plan.meant.violated]),
    ...(plan.meets === undefined ? [] : ["situations"]),
  ];
  const lacking = (all: readonly string[], some: readonly string[]) => all.filter((name) => !some.includes(name));
  const lost = [
    ...openFaults.map(({ atMs, fault }) => `the fault ${fault.fault} at ${atMs} ms has no result`),
    ...[...new Set(wanted)].filter((name) => !isAccounted(name)).map((name) => `the check ${name} has no result`),
    ...lacking(running.counted, running.seen).map((name) => `a process of ${name} has ended without a reason`),
    ...lacking(running.seen, running.counted).map((name) => `a process of ${name} has started without a notice`),
  ];
  if (lost.length > 0) throw new Error(`the run has lost track of its plan: ${lost.join("; ")}`);
}

/** The parts of a plan that only some worlds and servers carry out, unless the run has a result or a reason for them. */
export function partsLeftOut(plan: Plan, results: readonly { readonly name: string }[]): Untested[] {
  const parts = [
    { name: "exercises", isPlanned: plan.exercises !== undefined, needs: "members of etcd that Faultline starts" },
    { name: `${plan.contenders?.service}-service`, isPlanned: plan.contenders !== undefined, needs: "a drill" },
  ];
  return parts
    .filter(({ name, isPlanned }) => isPlanned && !results.some((result) => result.name === name))
    .map(({ name, needs }) => ({ kind: "test", name, reason: `this part of the plan needs ${needs}` }));
}

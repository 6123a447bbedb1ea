/*
 * The builds that a plan names: which member runs which, and how reports call them.
 */

import { generatePlan } from "../../../../scenarios/generate/generate-plan.ts";
import type { Tested } from "../../../../scenarios/history/tested.ts";
import type { Plan, PlannedBuild, PlannedMember } from "../../../../scenarios/plan/plan.ts";
import type { Scenario } from "../../../../scenarios/plan/scenario.ts";
import { SimRandom } from "../../../random.ts";
import { etcdProfile } from "../../world/profile.ts";
import type { Build } from "../../world/target.ts";
import { programOf } from "./etcd-program.ts";

/** The plan that a seed generates for these builds. */
export const etcdPlanOf = (scenario: Scenario, seed: number, builds: readonly Build[]): Plan =>
  completedPlan(generatePlan(scenario, { seed, random: new SimRandom(seed), world: etcdProfile }), builds);

/** Gives a generated plan its builds, and its assertions. */
export function completedPlan(plan: Plan, builds: readonly Build[]): Plan {
  // "assert" locks and compares the backend after each apply. That costs a fifth of a run, and narrows some races.
  // "all" also prints a stack for each lock of the backend. etcd 3.5 ignores "assert".
  const percent = new SimRandom(plan.seed).fork("etcdVerify").below(100);
  if (percent >= 40) return withBuilds(plan, builds);
  const etcdVerify = percent < 5 ? "all" : "assert";
  return withBuilds({ ...plan, members: plan.members.map((member) => ({ ...member, etcdVerify })) }, builds);
}

/** The members begin with the builds in turn. If the plan changes releases, all begin with the first. */
export function withBuilds(plan: Plan, builds: readonly Build[]): Plan {
  const turns = plan.faults.some(({ fault }) => fault.fault === "changeRelease") ? 1 : builds.length;
  const membersOf = (turn: number): string[] =>
    plan.members.filter((_, position) => position % turns === turn).map(({ name }) => name);
  return { ...plan, builds: builds.map((build, turn) => ({ ...build, members: membersOf(turn) })) };
}

/** A member that no build names runs the first. */
export function buildOf({ builds = [] }: Plan, { name }: PlannedMember): PlannedBuild {
  const build = builds.find(({ members }) => members.includes(name)) ?? builds[0];
  if (build === undefined) throw new Error("the plan names no build of etcd");
  return build;
}

/** As the user gives it with `--target`. */
export const targetNameOf = ({ builds = [] }: { readonly builds?: readonly Build[] }): string =>
  `etcd@${builds.map(({ source }) => source).join(",")}`;

export function testedOf(plan: Plan): Tested {
  const { builds = [], members } = plan;
  const versionsOf = (isUsed: boolean): string[] =>
    builds.filter((build) => build.members.length > 0 === isUsed).map(({ version }) => version);
  const otherVersions = versionsOf(false);
  const flags = members.flatMap((member) => programOf(buildOf(plan, member)).settingsOf(member).flags);
  return {
    program: "etcd",
    version: versionsOf(true).join(", "),
    binary: builds
      .map(({ source, version, hash }) => `${source === version ? "" : `${source}, `}build ${hash}`)
      .join("; "),
    flags: [...new Set(flags)],
    ...(otherVersions.length > 0 && { otherVersions }),
  };
}

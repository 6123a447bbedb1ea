/*
 * The builds that a plan names: which member runs which, and how reports call them.
 */

import { nativeMemberTarget, type Tested, type Variables } from "../../../scenarios/history/tested.ts";
import { buildsIn, type Plan, type PlannedBuild, type PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { findProgram } from "../../linux/search-path.ts";
import { SimRandom } from "../../machine/random.ts";
import { etcdProfile, ownMemberProfile } from "../../world/profile.ts";
import type { Build } from "../../world/target.ts";
import { nativeHashOf } from "../store/native-programs.ts";
import { isOwnBuild, ownCommand, programOf } from "./etcd-program.ts";

/** Whether the members are Faultline's. */
export const areOwn = (builds: readonly Build[]): boolean => builds.some(isOwnBuild);

/** What plans can ask of these builds. */
export const profileOf = (builds: readonly Build[]): WorldProfile => (areOwn(builds) ? ownMemberProfile : etcdProfile);

/** The plan that a seed generates for these builds. */
export const etcdPlanOf = (scenario: Scenario, seed: number, builds: readonly Build[]): Plan =>
  completedPlan(generatePlan(scenario, { seed, random: new SimRandom(seed), world: profileOf(builds) }), builds);

/** Gives a generated plan its builds, and its assertions. */
export function completedPlan(plan: Plan, builds: readonly Build[]): Plan {
  // "assert" locks and compares the backend after each apply. That costs a fifth of a run, and narrows some races.
  // "all" also prints a stack for each lock of the backend. etcd 3.5 ignores "assert".
  const percent = new SimRandom(plan.seed).fork("etcdVerify").below(100);
  if (percent >= 40 || areOwn(builds)) return withBuilds(plan, builds);
  const etcdVerify = percent < 5 ? "all" : "assert";
  return withBuilds({ ...plan, members: plan.members.map((member) => ({ ...member, etcdVerify })) }, builds);
}

/** The members begin with the builds in turn. If the plan changes releases, all begin with the first. */
export function withBuilds(plan: Plan, builds: readonly Build[]): Plan {
  const turns = plan.faults.some(({ fault }) => fault.fault === "changeRelease") ? 1 : builds.length;
  const membersOf = (turn: number): string[] =>
    plan.members.filter((_, position) => position % turns === turn).map(({ name }) => name);
  // As in a drill, Faultline's member must sync each of its directories itself.
  return {
    ...(areOwn(builds) && { fileSystem: "posix" }),
    ...plan,
    target: { kind: "etcd", builds: builds.map((build, turn) => ({ ...build, members: membersOf(turn) })) },
  };
}

/** A member that no build names runs the first. */
export function buildOf(plan: Plan, { name }: PlannedMember): PlannedBuild {
  const builds = buildsIn(plan);
  const build = builds.find(({ members }) => members.includes(name)) ?? builds[0];
  if (build === undefined) throw new Error("the plan names no build of etcd");
  return build;
}

/** As the user gives it with `--target`. */
export function targetNameOf(builds: readonly Build[]): string {
  if (areOwn(builds)) return nativeMemberTarget;
  return builds.some(({ native }) => native) ? "etcd" : `etcd@${builds.map(({ source }) => source).join(",")}`;
}

/** The variables with which that target selects these builds. Undefined: it needs none. */
export function selectionOf([build]: readonly Build[]): Variables | undefined {
  if (build?.native === undefined || [ownCommand, findProgram("etcd")].includes(build.source)) return undefined;
  return { [isOwnBuild(build) ? "FAULTLINE_MEMBER" : "FAULTLINE_ETCD"]: build.source };
}

function buildText({ source, version, hash, native }: Build): string {
  const place = [version, ownCommand].includes(source) ? [] : [source];
  return [...place, `build ${hash}`, ...(native ? [`native, programs ${nativeHashOf(native)}`] : [])].join(", ");
}

export function testedOf(plan: Plan): Tested {
  const builds = buildsIn(plan);
  const versionsOf = (isUsed: boolean): string[] =>
    builds.filter((build) => build.members.length > 0 === isUsed).map(({ version }) => version);
  const otherVersions = versionsOf(false);
  const flags = plan.members.flatMap((member) => programOf(buildOf(plan, member)).settingsOf(member).flags);
  const environment = selectionOf(builds);
  return {
    program: areOwn(builds) ? ownCommand : "etcd",
    version: versionsOf(true).join(", "),
    binary: builds.map(buildText).join("; "),
    flags: [...new Set(flags)],
    ...(otherVersions.length > 0 && { otherVersions }),
    ...(environment && { environment }),
  };
}

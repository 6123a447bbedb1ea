/*
 * The programs that the machines of a simulated run have.
 */
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { Baseline, NativePrograms, Plan, PlannedBuild, PlannedStore } from "../../scenarios/plan/plan.ts";

export type Build = Omit<PlannedBuild, "members">;

/** Plain data, so that it can be sent to a thread. The cache has the files that its hashes name. */
export interface GuestTarget extends Pick<Plan, "fileSystem" | "folder"> {
  readonly builds: readonly Build[];
  /** Absent: the builds are etcd. */
  readonly store?: PlannedStore;
}

export type GuestPlan = Plan & Required<Pick<Plan, "builds">>;

export const isGuestPlan = (plan: AnyPlan): plan is GuestPlan => "builds" in plan && plan.builds !== undefined;

/** What the nodes of a target or a plan have loaded. Undefined unless they are native guests. */
export const nativeOf = ({ store, folder, builds }: Partial<GuestTarget>): NativePrograms | undefined =>
  store?.native ?? folder?.native ?? builds?.[0]?.native;

/** Returns the target with what the trial of its store has learned. Each plan records that, so a replay needs no trial. */
export function afterTrial<Target extends GuestTarget>(target: Target, learned: Baseline | undefined): Target {
  const { store } = target;
  return store && learned ? { ...target, store: { ...store, baseline: { ...store.baseline, ...learned } } } : target;
}

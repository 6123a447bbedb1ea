/*
 * Finds the members that a fault names at the moment of the fault, and describes its result.
 */
import type { FaultTarget } from "../../../scenarios/plan/faults.ts";
import type { Cluster } from "../cluster.ts";
import type { MemberProcesses } from "../member-processes.ts";

/** The result of a fault. `skipped`: the fault was not made, and `detail` gives the reason. */
export interface FaultResult {
  readonly members: readonly string[];
  readonly detail: string;
  readonly skipped?: boolean;
}

/** What a fault acts on. */
export interface FaultContext {
  readonly cluster: Cluster;
  readonly processes: MemberProcesses;
}

export const skipped = (detail: string, members: readonly string[] = []): FaultResult => ({
  members,
  detail,
  skipped: true,
});

const isRole = (target: FaultTarget): target is "leader" | "follower" => target === "leader" || target === "follower";

/** The end of a detail: the role that the fault named. */
export const roleNote = (target: FaultTarget): string => (isRole(target) ? ` to the ${target}` : "");

/** The members that a fault names, for a fault that was not made. */
export const namesIn = (target: FaultTarget): string[] => (isRole(target) ? [] : [target]);

/** Calls `make` with the member that has the role now, or with the named member. */
export async function withMember(
  target: FaultTarget,
  cluster: Cluster,
  make: (name: string) => Promise<FaultResult>,
): Promise<FaultResult> {
  if (!isRole(target)) return cluster.names.includes(target) ? make(target) : skipped(`no member is called ${target}`);
  const leader = await cluster.leader();
  if (target === "leader") return leader === undefined ? skipped("no member knows a leader now") : make(leader);
  const follower = cluster.names.find((name) => name !== leader && cluster.stateOf(name) === "running");
  return follower === undefined ? skipped("no follower is running now") : make(follower);
}

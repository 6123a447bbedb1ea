/*
 * Finds the members that a fault names at the moment of the fault, and describes its result.
 */
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { Fault, FaultTarget } from "../../../scenarios/plan/faults.ts";
import type { Cluster } from "../members/cluster.ts";
import type { MemberProcesses } from "../members/member-processes.ts";

/** What a fault acts on. */
export interface FaultContext {
  readonly cluster: Cluster;
  readonly processes: MemberProcesses;
}

const isRole = (target: FaultTarget): target is "leader" | "follower" => target === "leader" || target === "follower";

/** The end of a detail: the role that the fault named. */
export const roleNote = (target: FaultTarget): string => (isRole(target) ? ` to the ${target}` : "");

/** The result of a fault that is not tried. */
export const skippedFault = (fault: Fault, reason: string): FaultResult =>
  skipped(reason, "target" in fault && !isRole(fault.target) ? [fault.target] : []);

/** The member that has the role or the name now. */
export async function nameOf(target: FaultTarget, cluster: Cluster): Promise<string | undefined> {
  if (!isRole(target)) return cluster.names.includes(target) ? target : undefined;
  const leader = await cluster.leader();
  return target === "leader" ? leader : cluster.follower(leader);
}

/** Calls `make` with the member that has the role now, or with the named member. */
export async function withMember(
  target: FaultTarget,
  cluster: Cluster,
  make: (name: string) => Promise<FaultResult>,
): Promise<FaultResult> {
  const name = await nameOf(target, cluster);
  if (name !== undefined) return make(name);
  if (target === "leader") return skipped("no member knows a leader now");
  return skipped(target === "follower" ? "no follower is running now" : `no member is called ${target}`);
}

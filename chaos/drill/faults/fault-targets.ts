/*
 * Finds the members that a fault names at the moment of the fault, and describes its result.
 */

import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import { memberOfTarget, withoutMember } from "../../../scenarios/drive/fault-targets.ts";
import { isRole } from "../../../scenarios/plan/fault-fields.ts";
import type { Fault, FaultName, FaultOf, FaultTarget } from "../../../scenarios/plan/faults.ts";
import type { Cluster } from "../members/cluster.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import type { Interrupts } from "./interrupts.ts";

/** What a fault acts on. */
export interface FaultContext {
  readonly cluster: Cluster;
  readonly processes: MemberProcesses;
  readonly interrupts: Interrupts;
}

/** Makes one kind of fault. Returns undefined if it waits for its moment, and records its result through `interrupts`. */
export type Make<Of> = (fault: Of, context: FaultContext) => Promise<FaultResult | undefined>;
export type FaultTable = { readonly [Name in FaultName]: Make<FaultOf<Name>> };

/** The end of a detail: the role that the fault named. */
export const roleNote = (target: FaultTarget): string => (isRole(target) ? ` to the ${target}` : "");

/** The result of a fault that is not tried. */
export const skippedFault = (fault: Fault, reason: string): FaultResult =>
  skipped(reason, "target" in fault && !isRole(fault.target) ? [fault.target] : []);

/** The member that has the role or the name now. */
export async function nameOf(target: FaultTarget, cluster: Cluster): Promise<string | undefined> {
  return memberOfTarget(target, cluster.candidates(isRole(target) ? await cluster.leader() : undefined));
}

/** Calls `make` with the member that has the role now, or with the named member. */
export async function withMember(
  target: FaultTarget,
  cluster: Cluster,
  make: (name: string) => Promise<FaultResult>,
): Promise<FaultResult> {
  const name = await nameOf(target, cluster);
  return name === undefined ? withoutMember(target) : make(name);
}

/** As `withMember`, for a target that may be "all". */
export const withMembers = (
  target: FaultTarget,
  cluster: Cluster,
  make: (names: readonly string[]) => Promise<FaultResult>,
): Promise<FaultResult> =>
  target === "all" ? make(cluster.names) : withMember(target, cluster, (name) => make([name]));

/** For a fault that hits one member. `make` returns the result, or only its detail, to which the role is then added. */
export const onMember =
  <Of extends { readonly target: FaultTarget }>(
    make: (name: string, fault: Of, context: FaultContext) => Promise<FaultResult | string>,
  ): Make<Of> =>
  (fault, context) =>
    withMember(fault.target, context.cluster, async (name) => {
      const made = await make(name, fault, context);
      return typeof made === "string" ? { members: [name], detail: `${made}${roleNote(fault.target)}` } : made;
    });

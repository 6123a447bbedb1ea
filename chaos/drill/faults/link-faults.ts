/*
 * Link faults: which members cannot reach each other, and how links delay and lose data.
 */
import { unreachable } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import { type Links, linksBetween } from "../../cluster/link/links.ts";
import type { Cluster } from "../cluster.ts";
import { type FaultContext, type FaultResult, roleNote, skipped, withMember } from "./fault-targets.ts";

export type LinkFault = Extract<
  Fault,
  { fault: "isolate" | "cutOneWay" | "partition" | "healNetwork" | "linkLaw" | "clogLinks" }
>;

export async function makeLinkFault(fault: LinkFault, { cluster, processes }: FaultContext): Promise<FaultResult> {
  const { links } = processes;
  switch (fault.fault) {
    case "isolate":
    case "cutOneWay":
    case "partition":
      return makeCut(fault, cluster, links);
    case "healNetwork":
      await links.heal();
      return { members: [], detail: "every link works" };
    case "linkLaw":
      return { members: [], detail: await links.setParameters(fault.law) };
    case "clogLinks":
      return withMember(fault.target, cluster, async (name) => {
        await links.clog(name);
        return { members: [name], detail: `links from and to it hold all data back${roleNote(fault.target)}` };
      });
    default:
      return unreachable(fault);
  }
}

export async function makeCut(
  fault: Extract<Fault, { fault: "isolate" | "cutOneWay" | "partition" }>,
  cluster: Cluster,
  links: Pick<Links, "cut">,
): Promise<FaultResult> {
  const { names } = cluster;
  switch (fault.fault) {
    case "isolate":
      return withMember(fault.target, cluster, async (name) => {
        await links.cut(linksBetween(names, (from, to) => from === name || to === name));
        return { members: [name], detail: `links to and from every other member cut${roleNote(fault.target)}` };
      });
    case "cutOneWay":
      return withMember(fault.from, cluster, (from) =>
        withMember(fault.to, cluster, async (to) => {
          if (from === to) return skipped("both ends are one member", [from]);
          await links.cut([{ from, to }]);
          return { members: [from, to], detail: `${from} → ${to} cut` };
        }),
      );
    case "partition": {
      // A member that is in no group is cut off from all others.
      const areTogether = (a: string, b: string): boolean =>
        fault.groups.some((group) => group.includes(a) && group.includes(b));
      await links.cut(linksBetween(names, (from, to) => !areTogether(from, to)));
      const groups = fault.groups.map((group) => `{${group.join(", ")}}`).join(" | ");
      return { members: fault.groups.flat(), detail: groups };
    }
    default:
      return unreachable(fault);
  }
}

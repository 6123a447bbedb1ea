/*
 * Link faults: which members cannot reach each other, and how links delay and lose data.
 */

import { unreachable } from "../../../core/index.ts";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import { linksBetween } from "../../cluster/link/links.ts";
import type { ProxyLinks } from "../../cluster/link/proxy-links.ts";
import type { Cluster } from "../members/cluster.ts";
import { type FaultTable, type Make, onMember, roleNote, withMember, withMembers } from "./fault-targets.ts";

type Cut = FaultOf<"isolate" | "cutOneWay" | "partition">;

const ifLinked =
  <Of>(make: Make<Of>): Make<Of> =>
  async (fault, context) =>
    context.processes.names.length === 1 ? skipped("a sole member has no links") : make(fault, context);

const cut = ifLinked<Cut>((fault, { cluster, processes }) => makeCut(fault, cluster, processes.links));

export const linkFaults = {
  isolate: cut,
  cutOneWay: cut,
  partition: cut,
  async healNetwork(_fault, { processes }) {
    await processes.links.heal();
    return { members: [], detail: "every link works" };
  },
  linkLaw: ifLinked(async ({ law }, { processes }) => ({
    members: [],
    detail: await processes.links.setParameters(law),
  })),
  slowLinks: ifLinked(({ target, delayMs, bytesPerSecond }, { cluster, processes }) =>
    withMembers(target, cluster, async (members) => {
      await processes.links.slow(members, { delayMs, bytesPerSecond });
      const limit = bytesPerSecond === 0 ? "" : ` and carry ${bytesPerSecond} bytes a second`;
      return { members, detail: `links from and to it have a delay of ${delayMs} ms${limit}${roleNote(target)}` };
    }),
  ),
  clogLinks: ifLinked(
    onMember(async (name, _fault, { processes }) => {
      await processes.links.clog(name);
      return "links from and to it hold all data back";
    }),
  ),
  silenceConnections: ifLinked(
    onMember(async (name, _fault, { processes }) => {
      const count = await processes.links.silence(name);
      return count === 0 ? skipped("it has no open connection", [name]) : `${count} connections drop all further data`;
    }),
  ),
} satisfies Partial<FaultTable>;

export async function makeCut(fault: Cut, cluster: Cluster, links: Pick<ProxyLinks, "cut">): Promise<FaultResult> {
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
      const between = linksBetween(names, (from, to) => !areTogether(from, to));
      if (between.length === 0) return skipped("all members are in one group", names);
      await links.cut(between);
      const groups = fault.groups.map((group) => `{${group.join(", ")}}`).join(" | ");
      return { members: fault.groups.flat(), detail: groups };
    }
    default:
      return unreachable(fault);
  }
}

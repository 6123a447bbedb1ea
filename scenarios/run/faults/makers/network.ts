/*
 * Makes the faults of links and of single connections.
 */
import { peerPartitionText } from "../../../plan/faults/fault-traits.ts";
import type { FaultOf } from "../../../plan/faults/faults.ts";
import type { networkFaults } from "../../../plan/faults/network.ts";
import { testMachine } from "../../../plan/folder-plan.ts";
import { ready, type Work } from "../../work.ts";
import { type FaultResult, skipped } from "../fault-effect.ts";
import { roleRemark, withMember, withMembers } from "../fault-targets.ts";
import { type Link, linksBetween, type Machines } from "../machines.ts";
import { type Groups, hasRoles, inOneGroup, resolveGroups } from "../partition-groups.ts";
import { described, lacking, type Maker, type Makers, onMember, skip } from "./maker.ts";

const ifLinked =
  <Of>(make: Maker<Of>): Maker<Of> =>
  (fault, run) =>
    run.machines.names.length === 1 ? skip("a sole member has no links") : make(fault, run);

const cut = ifLinked<Cut>((fault, run) => {
  run.isCut = true;
  return makeCut(fault, run.machines);
});

const hitConnection: Maker<FaultOf<"dropReply" | "delayRequest">> = (fault, { machines }) =>
  withLink(fault, machines, ({ from, to }) => {
    if (machines.own.hitConnection === undefined) return lacking();
    machines.own.hitConnection({ from, to }, fault);
    return ready({ members: [from, to], detail: `${from} → ${to}, with the client's port ${fault.clientPort}` });
  });

export const networkMakers: Makers<keyof typeof networkFaults> = {
  isolate: cut,
  cutOneWay: cut,
  partition: cut,
  clogLinks: ifLinked(
    onMember((name, _, { machines }) => described(machines.clog(name), "links from and to it hold all data back")),
  ),
  linkLaw: ifLinked(function* ({ law }, { machines }) {
    return { members: [], detail: yield* machines.setLinks(law) };
  }),
  slowLinks: ifLinked((fault, { machines }) => {
    const { target, delayMs, bytesPerSecond } = fault;
    const limit = bytesPerSecond === 0 ? "" : ` and carry ${bytesPerSecond} bytes a second`;
    const detail = `links from and to it have a delay of ${delayMs} ms${limit}${roleRemark(target)}`;
    return withMembers(target, machines, (members) =>
      described(machines.slowLinks(members, fault), { members, detail }),
    );
  }),
  delayLink: ifLinked((fault, { machines }) =>
    withLink(fault, machines, ({ from, to }) => {
      if (machines.own.delayLink === undefined) return lacking();
      machines.own.delayLink({ from, to }, fault.delayMs);
      return ready({ members: [from, to], detail: `${from} → ${to} has a delay of ${fault.delayMs} ms` });
    }),
  ),
  lagConnections: ifLinked(
    onMember(function* (name, { percent }, { machines }) {
      if (machines.own.lagConnections === undefined) return yield* lacking();
      machines.own.lagConnections(name, percent);
      return `${percent} % of its open connections hold their data back`;
    }),
  ),
  silenceConnections: ifLinked(
    onMember((name, fault, { machines }) => machines.own.silenceConnections?.(name, fault) ?? lacking()),
  ),
  *breakConnection(fault, { machines: { own }, log }) {
    if (own.breakConnection === undefined) return yield* lacking();
    yield* own.breakConnection(fault, (result) => log.record(fault, result));
    return undefined;
  },
  dropReply: hitConnection,
  delayRequest: hitConnection,
  dropClient: (fault, { machines, world: { server } }) =>
    withMembers(fault.target, machines, function* (names) {
      if (server?.dropClient === undefined) return skipped("only the client of a store file has this fault");
      const name = yield* server.dropClient(names, fault);
      return name === undefined
        ? skipped("the clients sent too few requests over TCP meanwhile", names)
        : { members: [name], detail: "a client has closed its connection after a request" };
    }),
  healNetwork: (_, run) => {
    run.isCut = false;
    return described(run.machines.healLinks(run.machines.names), { members: [], detail: "every link works" });
  },
};

type Cut = FaultOf<"isolate" | "cutOneWay" | "partition">;
type Cutter = Pick<Machines, "names" | "candidates" | "cut">;

function makeCut(fault: Cut, machines: Cutter): Work<FaultResult> {
  const { names } = machines;
  const made = (links: readonly Link[], result: FaultResult) => described(machines.cut(links), result);
  if (fault.fault === "cutOneWay") {
    return withLink(fault, machines, ({ from, to }) =>
      made([{ from, to }], { members: [from, to], detail: `${from} → ${to} cut` }),
    );
  }
  if (fault.fault === "isolate") {
    const detail = `it is cut off from all other members${roleRemark(fault.target)}`;
    return withMember(fault.target, machines, (name) =>
      made(
        linksBetween(names, (from, to) => from === name || to === name),
        { members: [name], detail },
      ),
    );
  }
  return partition(fault.groups, machines);
}

function* partition(planned: Groups, machines: Cutter): Work<FaultResult> {
  const found = hasRoles(planned) ? resolveGroups(planned, yield* machines.candidates()) : { sides: planned };
  if (!("sides" in found)) return found;
  const [{ names }, groups] = [machines, found.sides];
  // A member that is in no group is cut off from all others.
  const links = linksBetween(names, (a, b) => !groups.some((group) => group.includes(a) && group.includes(b)));
  if (links.length === 0) return skipped(inOneGroup, names);
  yield* machines.cut(links);
  const [service, bridge] = groups[0] ?? [];
  if (service !== undefined && bridge === testMachine && groups[1]?.includes(bridge))
    return { members: [service], detail: peerPartitionText, groups };
  return { members: groups.flat(), detail: groups.map((group) => `{${group.join(", ")}}`).join(" | "), groups };
}

function withLink(ends: Link, machines: Cutter, make: (link: Link) => Work<FaultResult>): Work<FaultResult> {
  return withMember(ends.from, machines, (from) =>
    withMember(ends.to, machines, (to) =>
      from === to ? skip("both ends are one member", [from]) : make({ from, to }),
    ),
  );
}

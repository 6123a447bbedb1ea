/*
 * Makes the faults of a plan on the members that the drill has started.
 */
import { once } from "node:events";
import { unreachable } from "../../../core/index.ts";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import { joinAttemptsMax, joinPauseMs, staleMemberList } from "../../../scenarios/drive/join-rules.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import { whyNotPossible } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import { makeDiskFault } from "./disk-faults.ts";
import { setFailpoint } from "./failpoints.ts";
import { type FaultContext, roleNote, skippedFault, withMember } from "./fault-targets.ts";
import type { FaultMaker } from "./faults.ts";
import { hasWaited, type Interrupts } from "./interrupts.ts";
import { makeLinkFault } from "./link-faults.ts";
import { makeMembershipFault } from "./operator.ts";
import { makeProcessFault, resumePaused, startDown } from "./process-faults.ts";
import { changeRelease, enableDowngrade } from "./releases.ts";

export function localFaults(context: FaultContext): FaultMaker {
  const { processes } = context;
  const joinAttempts = new Map<string, number>();
  return {
    async make(fault, interrupts, capabilities) {
      const reason = whyNotPossible(fault, capabilities);
      return reason === undefined ? make(fault, context, interrupts) : skippedFault(fault, reason);
    },
    explains(end, interrupts) {
      if (processes.isCausedByFault(end)) return true;
      const attempts = (joinAttempts.get(end.name) ?? 0) + 1;
      if (attempts > joinAttemptsMax || !staleMemberList.test(processes.crashReason(end.name) ?? "")) return false;
      joinAttempts.set(end.name, attempts);
      processes.renewJoin(end.name);
      interrupts.inBackground(async ({ signal, makeFault }) => {
        if (await hasWaited(joinPauseMs, signal)) await makeFault({ fault: "restart", target: end.name });
      });
      return true;
    },
  };
}

async function make(fault: Fault, context: FaultContext, interrupts: Interrupts): Promise<FaultResult | undefined> {
  const { cluster, processes } = context;
  switch (fault.fault) {
    case "kill":
    case "killAll":
    case "terminate":
    case "shutDown":
    case "restart":
    case "pause":
    case "resume":
      return makeProcessFault(fault, context);
    case "isolate":
    case "cutOneWay":
    case "partition":
    case "healNetwork":
    case "linkLaw":
    case "clogLinks":
    case "slowLinks":
      return makeLinkFault(fault, context);
    case "copyDisk":
    case "restoreDisk":
    case "rollBackDisk":
    case "wipeDisk":
    case "slowDisk":
    case "slowFile":
    case "fillDisk":
    case "failSync":
    case "failFile":
    case "flipValue":
    case "damageLog":
    case "mendDisk":
      return makeDiskFault(fault, context);
    case "clockJump":
      return withMember(fault.target, cluster, async (name) => {
        processes.clocks.jump(name, fault.byMs);
        return { members: [name], detail: `its wall clock jumps by ${fault.byMs} ms${roleNote(fault.target)}` };
      });
    case "clockDrift":
      return withMember(fault.target, cluster, async (name) => {
        processes.points.set(name, "clock-drift", fault.ppm);
        return { members: [name], detail: `its clock runs ${fault.ppm} ppm faster${roleNote(fault.target)}` };
      });
    case "interrupt":
      await interrupts.arm(fault, processes);
      return undefined;
    case "failpoint":
      return setFailpoint(fault, context, interrupts);
    case "delayLink":
    case "stall":
      return skipped("only simulated etcd members have this fault");
    case "changeRelease":
      return withMember(fault.target, cluster, (name) => changeRelease(name, fault.version, context));
    case "enableDowngrade":
      return withMember("leader", cluster, (name) => enableDowngrade(name, fault.version, cluster));
    case "defragment":
      return withMember(fault.target, cluster, (name) => defragment(name, cluster, interrupts));
    case "disarmAlarms":
      cluster.disarm();
      return { members: cluster.names, detail: "NOSPACE alarms are disarmed for some seconds" };
    case "addMember":
    case "removeMember":
    case "promoteMember":
    case "changeMembers":
    case "transferLeader":
      return makeMembershipFault(fault, context);
    case "healCore":
      await interrupts.cancel();
      await processes.links.healAmong(fault.members);
      return heal(context, fault.members, interrupts);
    case "healAll":
      await interrupts.cancel();
      await processes.links.heal();
      return heal(context, processes.names, interrupts);
    default:
      return unreachable(fault);
  }
}

/** Returns when the member has finished, so that the next fault of the plan follows the defragmentation directly. */
async function defragment(name: string, cluster: Cluster, interrupts: Interrupts): Promise<FaultResult> {
  if (cluster.stateOf(name) !== "running") return skipped("it is down or paused", [name]);
  const client = cluster.clients[cluster.names.indexOf(name)];
  const call = client?.callBytes("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), { timeoutMs: 3_000 });
  interrupts.notice("defragmentStarted", name);
  if ((await call?.result)?.type !== "bytes") return skipped("it did not report the end of a defragmentation", [name]);
  interrupts.notice("defragmentFinished", name);
  return { members: [name], detail: "defragmented" };
}

/**
 * Repairs disks and clocks, and resumes and starts the members. All links work already. Every disk gets space, because
 * one full disk stops the writes of all members.
 */
async function heal(context: FaultContext, healed: readonly string[], interrupts: Interrupts): Promise<FaultResult> {
  const { cluster, processes } = context;
  await Promise.all(
    processes.names.map((name) => (healed.includes(name) ? processes.repairDisk(name) : processes.disks.free(name))),
  );
  for (const name of healed) processes.points.clear(name, ["clock-drift"]);
  cluster.disarm();
  const resumed = resumePaused(context, healed);
  const started = await startDown(context, healed, { waitsForMajority: true });
  // A member that got an error just before the repair is still about to end.
  for (const name of healed.filter((each) => processes.mayEndByDisk(each))) {
    interrupts.inBackground(async ({ signal, makeFault }) => {
      const end = await Promise.race([processes.ended(name), once(signal, "abort").then(() => undefined)]);
      if (end !== undefined && processes.isCausedByFault(end)) await makeFault({ fault: "restart", target: name });
    });
  }
  return { members: healed, detail: `links healed; ${resumed.detail}; ${started.detail}` };
}

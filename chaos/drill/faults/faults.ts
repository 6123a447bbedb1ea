/*
 * Makes the faults of a plan on real processes. A fault that this machine or these members do not support is recorded
 * as skipped, with the reason. This file selects the function for each fault and handles faults of whole processes.
 */
import { unreachable } from "../../../core/index.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { Cluster } from "../cluster.ts";
import type { Capabilities } from "../machine/abilities.ts";
import { whyNot, whyNotPossible } from "../machine/capabilities.ts";
import { makeDiskFault } from "./disk-faults.ts";
import { type FaultContext, type FaultResult, namesIn, roleNote, skipped, withMember } from "./fault-targets.ts";
import { makeLinkFault } from "./link-faults.ts";
import { makeNodeFault } from "./node-faults.ts";
import { hasMajority, makeMembershipFault, replaceMember } from "./operator.ts";

export interface FaultOptions {
  readonly cluster: Cluster;
  readonly capabilities: Capabilities;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
}

/** Makes one fault and records its result. Faults are made one after the other. */
export async function makeFault(fault: Fault, options: FaultOptions): Promise<void> {
  const { cluster, capabilities, nowMs, record } = options;
  const atMs = nowMs();
  const made = await makeOrSkip(fault, cluster, capabilities);
  record({
    type: "fault",
    atMs: Math.max(atMs, nowMs()),
    fault: fault.fault,
    members: made.members,
    result: made.skipped === true ? "skipped" : "done",
    detail: made.detail,
  });
  if ((fault.fault === "kill" || fault.fault === "killAll") && fault.powerLoss && made.skipped !== true) {
    const detail = whyNot(capabilities.powerLoss);
    if (detail === undefined) return;
    record({ type: "fault", atMs: nowMs(), fault: "powerLoss", members: made.members, result: "skipped", detail });
  }
}

async function makeOrSkip(fault: Fault, cluster: Cluster, capabilities: Capabilities): Promise<FaultResult> {
  const { processes, nodes } = cluster;
  if (nodes !== undefined) return makeNodeFault(fault, cluster, nodes);
  const reason = whyNotPossible(fault, capabilities);
  if (processes !== undefined && reason === undefined) return make(fault, { cluster, processes }, capabilities);
  return skipped(reason ?? "the drill did not start these members", "target" in fault ? namesIn(fault.target) : []);
}

async function make(fault: Fault, context: FaultContext, capabilities: Capabilities): Promise<FaultResult> {
  const { cluster, processes } = context;
  switch (fault.fault) {
    case "kill":
      return withMember(fault.target, cluster, async (name) => {
        if (processes.stateOf(name) === "down") return skipped("it is down already", [name]);
        const losesPower = fault.powerLoss && whyNot(capabilities.powerLoss) === undefined;
        return { members: [name], detail: `${await end([name], context, losesPower)}${roleNote(fault.target)}` };
      });
    case "killAll": {
      const running = processes.names.filter((name) => processes.stateOf(name) !== "down");
      const losesPower = fault.powerLoss && whyNot(capabilities.powerLoss) === undefined;
      return { members: processes.names, detail: await end(running, context, losesPower) };
    }
    case "restart":
      if (fault.target === "all") return startDown(context, processes.names, { waitsForMajority: false });
      return withMember(fault.target, cluster, (name) => startDown(context, [name], { waitsForMajority: false }));
    case "pause":
      return withMember(fault.target, cluster, async (name) =>
        processes.pause(name)
          ? { members: [name], detail: `SIGSTOP${roleNote(fault.target)}` }
          : skipped("it is down or paused already", [name]),
      );
    case "resume":
      if (fault.target === "all") return resumePaused(context, processes.names);
      return withMember(fault.target, cluster, async (name) => resumePaused(context, [name]));
    case "isolate":
    case "cutOneWay":
    case "partition":
    case "healNetwork":
    case "linkLaw":
    case "clogLinks":
      return makeLinkFault(fault, context);
    case "copyDisk":
    case "restoreDisk":
    case "wipeDisk":
    case "slowDisk":
    case "fillDisk":
    case "failSync":
    case "flipValue":
    case "damageLog":
    case "mendDisk":
      return makeDiskFault(fault, context);
    case "clockJump":
      return withMember(fault.target, cluster, async (name) => {
        processes.jumpClock(name, fault.byMs);
        return { members: [name], detail: `its wall clock jumps by ${fault.byMs} ms${roleNote(fault.target)}` };
      });
    case "clockDrift":
      return withMember(fault.target, cluster, async (name) => {
        processes.setFaultPoint(name, "clock-drift", fault.ppm);
        return { members: [name], detail: `its clock runs ${fault.ppm} ppm faster${roleNote(fault.target)}` };
      });
    case "interrupt":
    case "changeRelease":
    case "enableDowngrade":
      return skipped("only the simulator can make this fault");
    case "defragment":
      return withMember(fault.target, cluster, (name) => defragment(name, cluster));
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
      await processes.links.healAmong(fault.members);
      return heal(context, fault.members);
    case "healAll":
      await processes.links.heal();
      return heal(context, processes.names);
    default:
      return unreachable(fault);
  }
}

/** Returns when the member has finished, so that the next fault of the plan follows the defragmentation directly. */
async function defragment(name: string, cluster: Cluster): Promise<FaultResult> {
  if (cluster.stateOf(name) !== "running") return skipped("it is down or paused", [name]);
  const client = cluster.clients[cluster.names.indexOf(name)];
  const call = client?.callBytes("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), { timeoutMs: 3_000 });
  const result = await call?.result;
  return result?.type === "bytes" ? { members: [name], detail: "defragmented" } : skipped("it did not answer", [name]);
}

/** Ends the processes. Returns how, as a phrase. */
async function end(names: readonly string[], { processes }: FaultContext, losesPower: boolean): Promise<string> {
  if (losesPower) return `power lost: ${(await processes.losePower(names)).join("; ")}`;
  await Promise.all(names.map((name) => processes.kill(name)));
  return names.length === 1 ? "SIGKILL" : "SIGKILL to all";
}

/**
 * Repairs disks and clocks, and resumes and starts the members. All links work already. Every disk gets space, because
 * one full disk stops the writes of all members.
 */
async function heal(context: FaultContext, healed: readonly string[]): Promise<FaultResult> {
  const { cluster, processes } = context;
  for (const name of processes.names) processes.freeDiskSpace(name);
  for (const name of healed) {
    processes.repairDisk(name);
    processes.clearFaultPoints(name, ["clock-drift"]);
  }
  cluster.disarm();
  const resumed = resumePaused(context, healed);
  const started = await startDown(context, healed, { waitsForMajority: true });
  return { members: healed, detail: `links healed; ${resumed.detail}; ${started.detail}` };
}

/**
 * @param waitsForMajority wait for a majority if a member must be replaced. Otherwise the next fault of the plan would
 * be late.
 */
async function startDown(
  context: FaultContext,
  names: readonly string[],
  { waitsForMajority }: { readonly waitsForMajority: boolean },
): Promise<FaultResult> {
  const { processes } = context;
  const down = names.filter((name) => processes.stateOf(name) === "down" && processes.membershipOf(name) === "now");
  await Promise.all(down.map((name) => processes.start(name)));
  const refused: string[] = [];
  for (const name of down.filter((each) => processes.isWiped(each))) {
    if (await processes.servesAfterWipe(name)) continue;
    if (!waitsForMajority && !(await hasMajority(context))) {
      refused.push(`${name} refused to start on an empty disk; without a majority it cannot be replaced yet`);
      continue;
    }
    // As the etcd operations guide describes: remove the member and add it again under the same address.
    const replaced = await replaceMember(name, context);
    const came = replaced.problem ? `could not be replaced (${replaced.detail})` : "was removed and added again";
    refused.push(`${name} refused to start on an empty disk and ${came}`);
  }
  const started = down.length === 0 ? "no member was down" : `started ${down.join(", ")}`;
  return { members: down, detail: [started, ...refused].join("; ") };
}

function resumePaused({ processes }: FaultContext, names: readonly string[]): FaultResult {
  const resumed = names.filter((name) => processes.resume(name));
  return {
    members: resumed,
    detail: resumed.length === 0 ? "no member was paused" : `SIGCONT to ${resumed.join(", ")}`,
  };
}

/*
 * Makes the faults of a plan on the members that the drill has started.
 */
import { once } from "node:events";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import { joinAttemptsMax, joinPauseMs } from "../../../scenarios/drive/join-rules.ts";
import { defragmentResultOf } from "../../../scenarios/drive/operator-results.ts";
import { isCrash } from "../../../scenarios/drive/process-exit.ts";
import type { FaultName, FaultOf } from "../../../scenarios/plan/faults.ts";
import { hasWaited } from "../load/timers.ts";
import { whyNotPossible } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import { diskFaults } from "./disk-faults.ts";
import { setFailpoint } from "./failpoints.ts";
import { type FaultContext, type FaultTable, onMember, skippedFault, withMember } from "./fault-targets.ts";
import type { FaultMaker } from "./faults.ts";
import { linkFaults } from "./link-faults.ts";
import { makeMembershipFault } from "./operator.ts";
import { processFaults, resumePaused, startDown } from "./process-faults.ts";
import { changeRelease, enableDowngrade } from "./releases.ts";

export function localFaults(cluster: Cluster, processes: MemberProcesses): FaultMaker {
  const joinAttempts = new Map<string, number>();
  return {
    async make(fault, interrupts, capabilities) {
      const reason = whyNotPossible(fault, capabilities);
      if (reason !== undefined) return skippedFault(fault, reason);
      return make(fault.fault, fault, { cluster, processes, interrupts });
    },
    signs: () => processes.signs(),
    explains(end, interrupts) {
      const reason = processes.reasonOf(end);
      if (reason !== "prematureJoin") return !isCrash(reason);
      const attempts = (joinAttempts.get(end.name) ?? 0) + 1;
      if (attempts > joinAttemptsMax) return false;
      joinAttempts.set(end.name, attempts);
      processes.renewJoin(end.name);
      interrupts.inBackground(async ({ signal, makeFault }) => {
        if (await hasWaited(joinPauseMs, signal)) await makeFault({ fault: "restart", target: end.name });
      });
      return true;
    },
  };
}

const make = <Name extends FaultName>(name: Name, fault: FaultOf<Name>, context: FaultContext) =>
  table[name](fault, context);

const onlySimulated = async (): Promise<FaultResult> => skipped("only simulated etcd members have this fault");

const table: FaultTable = {
  ...processFaults,
  ...linkFaults,
  ...diskFaults,
  clockJump: onMember(async (name, { byMs }, { processes }) => {
    processes.clocks.jump(name, byMs);
    return `its wall clock jumps by ${byMs} ms`;
  }),
  clockDrift: onMember(async (name, { ppm }, { processes }) => {
    processes.points.set(name, "clock-drift", ppm);
    return `its clock runs ${ppm} ppm faster`;
  }),
  interrupt: async (fault, { processes, interrupts }) => void (await interrupts.arm(fault, processes)),
  failpoint: setFailpoint,
  delayLink: onlySimulated,
  stall: onlySimulated,
  changeRelease: onMember((name, { version }, context) => changeRelease(name, version, context)),
  enableDowngrade: ({ version }, { cluster }) =>
    withMember("leader", cluster, (name) => enableDowngrade(name, version, cluster)),
  defragment: onMember((name, _fault, context) => defragment(name, context)),
  async disarmAlarms(_fault, { cluster }) {
    cluster.disarm();
    return { members: cluster.names, detail: "NOSPACE alarms are disarmed for some seconds" };
  },
  addMember: makeMembershipFault,
  removeMember: makeMembershipFault,
  promoteMember: makeMembershipFault,
  changeMembers: makeMembershipFault,
  transferLeader: makeMembershipFault,
  async healCore({ members }, context) {
    await context.interrupts.cancel();
    await context.processes.links.healAmong(members);
    return heal(context, members);
  },
  async healAll(_fault, context) {
    await context.interrupts.cancel();
    await context.processes.links.heal();
    return heal(context, context.processes.names);
  },
};

/** Returns when the member has finished, so that the next fault of the plan follows the defragmentation directly. */
async function defragment(name: string, { cluster, interrupts }: FaultContext): Promise<FaultResult> {
  if (cluster.stateOf(name) !== "running") return skipped("it is down or paused", [name]);
  const client = cluster.clients[cluster.names.indexOf(name)];
  const call = client?.callBytes("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), { timeoutMs: 3_000 });
  interrupts.notice("defragmentStarted", name);
  const answer = await call?.result;
  if (answer?.type === "bytes") interrupts.notice("defragmentFinished", name);
  return defragmentResultOf(name, answer);
}

/**
 * Repairs disks and clocks, and resumes and starts the members. All links work already. Every disk gets space, because
 * one full disk stops the writes of all members.
 */
async function heal(context: FaultContext, healed: readonly string[]): Promise<FaultResult> {
  const { cluster, processes, interrupts } = context;
  await Promise.all(
    processes.names.map((name) => (healed.includes(name) ? processes.repairDisk(name) : processes.disks.free(name))),
  );
  for (const name of healed) processes.points.clear(name, ["clock-drift"]);
  cluster.disarm();
  const resumed = resumePaused(context, healed);
  const runningBefore = healed.filter((name) => processes.stateOf(name) !== "down");
  const started = await startDown(context, healed, { waitsForMajority: true });
  // A member that got an error just before the repair is still about to end.
  for (const name of runningBefore) {
    interrupts.inBackground(async ({ signal, makeFault }) => {
      const end = await Promise.race([processes.ended(name), once(signal, "abort").then(() => undefined)]);
      if (end?.expected === false && processes.reasonOf(end) === "disk") {
        await makeFault({ fault: "restart", target: name });
      }
    });
  }
  return { members: healed, detail: `links healed; ${resumed.detail}; ${started.detail}` };
}

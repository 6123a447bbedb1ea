/*
 * Makes the faults of a plan on real processes, and records their results. A fault that this machine or these members do
 * not support, or that would change nothing, is recorded as skipped, with the reason.
 */
import { once } from "node:events";
import { unreachable } from "../../../core/index.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { Cluster } from "../cluster.ts";
import type { Capabilities } from "../machine/abilities.ts";
import { whyNot, whyNotPossible } from "../machine/capabilities.ts";
import { makeDiskFault } from "./disk-faults.ts";
import { checkEffect, type Outcome } from "./effect.ts";
import { setFailpoint } from "./failpoints.ts";
import {
  type FaultContext,
  type FaultResult,
  nameOf,
  namesIn,
  roleNote,
  skipped,
  withMember,
} from "./fault-targets.ts";
import { hasWaited, Interrupts } from "./interrupts.ts";
import { makeLinkFault } from "./link-faults.ts";
import { makeNodeFault } from "./node-faults.ts";
import { makeMembershipFault } from "./operator.ts";
import { makeProcessFault, resumePaused, startDown } from "./process-faults.ts";
import { changeRelease, enableDowngrade } from "./releases.ts";
import { checkShutdowns } from "./shutdowns.ts";

export interface FaultOptions {
  readonly cluster: Cluster;
  readonly capabilities: Capabilities;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
  /** Passes a fault that waited for its moment to `make`, as the drill does with planned faults. */
  readonly makeLater: (fault: Fault) => Promise<void>;
}

/** A new member is started again for about 15 s, which is the time limit of a final read. */
const joinAttemptsMax = 30;
const joinPauseMs = 500;
const staleMemberList = /error validating peerURLs|cannot fetch cluster info from peer urls/;

export class Faults {
  readonly #options: FaultOptions;
  readonly #interrupts: Interrupts;
  readonly #outcomes: Outcome[] = [];
  readonly #joinAttempts = new Map<string, number>();

  constructor(options: FaultOptions) {
    this.#options = options;
    this.#interrupts = new Interrupts({
      nowMs: options.nowMs,
      nameOf: (target) => nameOf(target, options.cluster),
      makeFault: options.makeLater,
      record: (fault, result) => this.#record(fault, result),
    });
  }

  /** The faults of a plan come one after the other. Those of interrupts come at any time. */
  async make(planned: Fault): Promise<void> {
    const { capabilities, nowMs, record } = this.#options;
    // Without the ability, a power loss is still a kill.
    const noLoss = "powerLoss" in planned && planned.powerLoss ? whyNot(capabilities.powerLoss) : undefined;
    const fault = "powerLoss" in planned && noLoss !== undefined ? { ...planned, powerLoss: false } : planned;
    const result = await this.#makeOrSkip(fault);
    if (result === undefined) return;
    this.#record(fault, result);
    if (noLoss === undefined || result.skipped === true) return;
    record({
      type: "fault",
      atMs: nowMs(),
      fault: "powerLoss",
      members: result.members,
      result: "skipped",
      detail: noLoss,
    });
  }

  /** Records a fault that the drill does not try. */
  skip(fault: Fault, reason: string): void {
    this.#record(fault, skipped(reason, "target" in fault ? namesIn(fault.target) : []));
  }

  /**
   * A new member asks one other member for the member list, and ends if that list differs from its own. Either may be
   * outdated. An operator starts it again then. Returns false if the member ended for another reason, or did so too often.
   */
  repeatJoin(name: string): boolean {
    const attempts = (this.#joinAttempts.get(name) ?? 0) + 1;
    const reason = this.#options.cluster.processes?.crashReason(name) ?? "";
    if (attempts > joinAttemptsMax || !staleMemberList.test(reason)) return false;
    this.#joinAttempts.set(name, attempts);
    this.#options.cluster.processes?.renewJoin(name);
    this.#interrupts.inBackground(async ({ signal, makeFault }) => {
      if (await hasWaited(joinPauseMs, signal)) await makeFault({ fault: "restart", target: name });
    });
    return true;
  }

  /** Ends all waits for a moment. @throws the error of a fault that waited */
  close(): Promise<void> {
    return this.#interrupts.close();
  }

  /** The check `faults`, if the run lacks the effect of its faults, and the check `shutdowns`, if it made any. */
  check(): readonly CheckResult[] {
    return [...checkEffect(this.#outcomes), ...checkShutdowns(this.#outcomes)];
  }

  #record(fault: Fault, result: FaultResult): void {
    const { nowMs, record } = this.#options;
    const { members, detail, powerLoss } = result;
    this.#outcomes.push({ fault, result });
    record({
      type: "fault",
      atMs: nowMs(),
      fault: fault.fault,
      members,
      result: result.skipped ? "skipped" : "done",
      ...(powerLoss && { powerLoss }),
      detail,
    });
  }

  async #makeOrSkip(fault: Fault): Promise<FaultResult | undefined> {
    const { cluster, capabilities } = this.#options;
    const { processes, nodes } = cluster;
    if (nodes !== undefined) return makeNodeFault(fault, cluster, nodes);
    const reason = whyNotPossible(fault, capabilities);
    if (processes !== undefined && reason === undefined) return this.#make(fault, { cluster, processes });
    return skipped(reason ?? "the drill did not start these members", "target" in fault ? namesIn(fault.target) : []);
  }

  /** Returns undefined for a fault that waits for its moment, and records its result itself. */
  async #make(fault: Fault, context: FaultContext): Promise<FaultResult | undefined> {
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
          processes.jumpClock(name, fault.byMs);
          return { members: [name], detail: `its wall clock jumps by ${fault.byMs} ms${roleNote(fault.target)}` };
        });
      case "clockDrift":
        return withMember(fault.target, cluster, async (name) => {
          processes.points.set(name, "clock-drift", fault.ppm);
          return { members: [name], detail: `its clock runs ${fault.ppm} ppm faster${roleNote(fault.target)}` };
        });
      case "interrupt":
        await this.#interrupts.arm(fault, processes);
        return undefined;
      case "failpoint":
        return setFailpoint(fault, context, this.#interrupts);
      case "changeRelease":
        return withMember(fault.target, cluster, (name) => changeRelease(name, fault.version, context));
      case "enableDowngrade":
        return withMember("leader", cluster, (name) => enableDowngrade(name, fault.version, cluster));
      case "defragment":
        return withMember(fault.target, cluster, (name) => this.#defragment(name));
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
        await this.#interrupts.cancel();
        await processes.links.healAmong(fault.members);
        return heal(context, fault.members, this.#interrupts);
      case "healAll":
        await this.#interrupts.cancel();
        await processes.links.heal();
        return heal(context, processes.names, this.#interrupts);
      default:
        return unreachable(fault);
    }
  }

  /** Returns when the member has finished, so that the next fault of the plan follows the defragmentation directly. */
  async #defragment(name: string): Promise<FaultResult> {
    const { cluster } = this.#options;
    if (cluster.stateOf(name) !== "running") return skipped("it is down or paused", [name]);
    const client = cluster.clients[cluster.names.indexOf(name)];
    const call = client?.callBytes("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), { timeoutMs: 3_000 });
    this.#interrupts.notice("defragmentStarted", name);
    if ((await call?.result)?.type !== "bytes")
      return skipped("it did not report the end of a defragmentation", [name]);
    this.#interrupts.notice("defragmentFinished", name);
    return { members: [name], detail: "defragmented" };
  }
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

/*
 * Carries out the planned faults on simulated machines, links, disks and clocks. Each planned fault is recorded once in
 * the history: as done, or as skipped with the reason.
 */

import type { Output } from "../../../core/index.ts";
import { unreachable } from "../../../core/index.ts";
import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault, FaultTarget } from "../../../scenarios/plan/faults/faults.ts";
import { criticalMoments } from "../../../scenarios/plan/faults/moments.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { type FaultResult, faultEventOf, skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import {
  type Candidates,
  leaderAmong,
  memberOfTarget,
  withoutMember,
} from "../../../scenarios/run/faults/fault-targets.ts";
import { Interrupts } from "../../../scenarios/run/faults/interrupts.ts";
import { losesPower } from "../../../scenarios/run/faults/observed-effect.ts";
import { hasRoles, resolveGroups } from "../../../scenarios/run/faults/partition-groups.ts";
import { aimedRepair } from "../../../scenarios/run/faults/role-repairs.ts";
import { whyNoRepair } from "../../../scenarios/run/faults/withheld-repairs.ts";
import {
  isMembershipFault,
  type MembershipFault,
  memberChangeOf,
  namesOf,
  objectionTo,
} from "../../../scenarios/run/session/operator.ts";
import type { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { combine32 } from "../../machine/random.ts";
import type { Invariants } from "../invariants.ts";
import { interruptOf, simulatedMoments } from "./interrupts.ts";
import type { DiskCopy } from "./machine/host-disk.ts";
import type { MemberHost } from "./machine/member-host.ts";
import { changeRelease, enableDowngrade } from "./machine/release-changes.ts";
import type { SimNetwork } from "./network.ts";
import type { Operator } from "./operator.ts";

interface FaultWorld {
  /** Calls the action in an event of its own, after that simulated time. */
  later(afterMs: number, action: () => void): void;
  makeFault(fault: Fault): void;
  readonly plan: Plan;
  readonly recorder: Recorder;
  readonly operator: Operator;
  readonly timeUs: number;
  readonly hosts: readonly MemberHost[];
  readonly network: SimNetwork;
  readonly invariants: Invariants;
}

const made = (hosts: readonly MemberHost[], detail = ""): FaultResult => ({
  members: hosts.map(({ name }) => name),
  detail,
});

const withPowerLoss = (result: FaultResult, fault: Fault): FaultResult =>
  losesPower(fault) && result.skipped !== true ? { ...result, powerLoss: true } : result;

/** The faults that this simulator always skips, with the reason. */
export const unsimulatedFaults = {
  slowLinks: "only drills and simulated etcd members have this fault",
  failpoint: "only a drill can make this fault",
  silenceConnections: "only drills and simulated stores have this fault",
  lateFileCalls: "only nodes with inProcess have this fault",
  delayLink: "only simulated etcd members have this fault",
  lagConnections: "only simulated stores and stock etcd have this fault",
  stall: "only simulated etcd members have this fault",
  damageDisk: "only the nodes of a store file have this fault",
  dropReply: "only the services of a folder have this fault",
  delayRequest: "only the services of a folder have this fault",
  failRead: "only the machines of a folder have this fault",
  dropClient: "only the client of a store file has this fault",
  operation: "only a store file defines operations",
} as const;

const isUnsimulated = (fault: Fault): fault is Extract<Fault, { fault: keyof typeof unsimulatedFaults }> =>
  Object.hasOwn(unsimulatedFaults, fault.fault);

export function whyNotOnCore(fault: Fault): string | undefined {
  if (fault.fault === "shutDown")
    return "the simulated core has no process whose orderly end could be checked; plan a kill, or use --target faultline-native";
  return isUnsimulated(fault) ? unsimulatedFaults[fault.fault] : undefined;
}

/** Half of all kills happen within a step, after 0 to 5 of its outputs. */
const outputsMax = 6;

const askedFor = "asked for";

/** Whether the event is only the request of an operator. If that has a result, a later event records it. */
export const isRequest = (event: HistoryEvent): boolean => event.type === "fault" && event.detail === askedFor;

/** The core has neither signals nor files, so these faults count as those that the simulator makes instead. */
function asSimulated(fault: Fault): Fault {
  if (fault.fault === "failFile") return { ...fault, call: "sync" };
  const isShutdown = fault.fault === "terminate" || fault.fault === "shutDown";
  return isShutdown ? { fault: "kill", target: fault.target, powerLoss: false } : fault;
}

export class Faults {
  /** The fault behind each event that it has recorded. */
  readonly sources = new Map<FaultEvent, Fault>();
  /** As `sources`, with the faults as they were given. */
  readonly #given = new Map<FaultEvent, Fault>();
  readonly #interrupts: Interrupts;
  readonly #world: FaultWorld;
  readonly #copies = new Map<
    string,
    { readonly host: MemberHost; readonly copy: DiskCopy; readonly wasSoleVoter: boolean }
  >();
  #salt = 0;

  constructor(world: FaultWorld) {
    this.#world = world;
    this.#interrupts = new Interrupts({
      later: (afterMs, action) => this.#world.later(afterMs, action),
      nowMs: () => Math.floor(this.#world.timeUs / 1_000),
      makeFault: (fault, done) => {
        this.#world.makeFault(fault);
        done();
      },
      nameOf: (target, answer) => answer(this.#resolve(target)?.name),
      record: (fault, { member, detail, skipped: hasMissed }) => {
        this.#record(fault, { members: [member], detail });
        if (hasMissed) this.#recordMiss(fault, detail);
      },
    });
  }

  /** Call this before the host carries out the outputs of a step. */
  beforeOutputs(host: MemberHost, outputs: readonly Output[]): void {
    const due = interruptOf(this.#interrupts, outputs);
    if (due === undefined) return;
    const makeAtOnce = (fault: Fault): boolean => {
      if (fault.fault !== "kill") return false;
      host.killWithinStep({ afterOutputs: due.afterOutputs, powerLoss: fault.powerLoss });
      this.#record(fault, withPowerLoss(made([host]), fault));
      return true;
    };
    this.#interrupts.begin(due.interrupt, { member: host.name, makeAtOnce });
  }

  /** @param salt determines the random details of the fault. Default: the next number after the previous salt */
  make(fault: Fault, salt = this.#salt + 1): void {
    this.#salt = salt;
    for (const host of this.#world.hosts) host.settleCrash();
    const { isWritten, faults, members } = this.#world.plan;
    const plannedOf = (given: Fault) => faults.find((it) => it.fault === given);
    const aimed = isWritten ? aimedRepair(fault, this.#given, (given) => plannedOf(given)?.pair) : fault;
    const reason = isWritten
      ? whyNoRepair(fault, { faults, plannedOf, earlier: this.#given, nodes: members.map(({ name }) => name) })
      : undefined;
    this.#record(fault, reason === undefined ? withPowerLoss(this.#make(aimed), fault) : skipped(reason));
  }

  /** Only an interrupt that a user has written gets this second event, from which its warning follows. */
  #recordMiss(interrupt: Fault, reason: string): void {
    const { isWritten, faults } = this.#world.plan;
    const planned = faults.findIndex(({ fault, isRandom }) => fault === interrupt && !isRandom);
    if (isWritten && planned >= 0) this.#record(interrupt, skipped(reason), { planned });
  }

  #record(fault: Fault, result: FaultResult, position?: Pick<FaultEvent, "planned">): void {
    const event = { ...faultEventOf(fault.fault, result, Math.floor(this.#world.timeUs / 1_000)), ...position };
    this.#given.set(event, fault);
    this.sources.set(event, asSimulated(fault));
    this.#world.recorder.record(event);
  }

  #make(fault: Fault): FaultResult {
    const { hosts, network, timeUs } = this.#world;
    if (isMembershipFault(fault)) return this.#ask(fault);
    if (isUnsimulated(fault)) return skipped(unsimulatedFaults[fault.fault]);
    switch (fault.fault) {
      case "kill":
        return this.#each(fault.target, (host) => {
          if (!host.hasProcess) return "it is already stopped";
          const randomValue = combine32(this.#world.plan.seed, this.#salt);
          if ((randomValue & 1) === 0) host.kill(fault, "killed");
          else host.killWithinStep({ afterOutputs: (randomValue >>> 1) % outputsMax, powerLoss: fault.powerLoss });
          return undefined;
        });
      case "terminate":
      case "shutDown":
        return this.#make({ fault: "kill", target: fault.target, powerLoss: false });
      case "killAll":
        for (const host of hosts) host.kill(fault, "killed");
        return made(hosts);
      case "restart":
        return fault.target === "all" ? this.#startAll(hosts) : this.#each(fault.target, start);
      case "pause":
        return this.#each(fault.target, (host) => {
          if (!host.isUp) return "it is stopped";
          host.pause();
          this.#noteRole(host);
          return undefined;
        });
      case "resume":
        if (fault.target === "all") {
          const paused = hosts.filter((host) => host.paused);
          for (const host of paused) this.#resume(host);
          return made(paused);
        }
        return this.#each(fault.target, (host) => {
          if (!host.paused) return "it is not paused";
          this.#resume(host);
          return undefined;
        });
      case "isolate":
        return this.#on(fault.target, (host) => network.isolate(host.slot));
      case "cutOneWay": {
        const from = this.#resolve(fault.from);
        const to = this.#resolve(fault.to);
        if (from === undefined || to === undefined || from === to) return skipped("there is no such pair of members");
        network.cutOneWay(from.slot, to.slot);
        return made([from, to]);
      }
      case "partition": {
        const found = hasRoles(fault.groups)
          ? resolveGroups(fault.groups, this.#candidates())
          : { sides: fault.groups };
        if (!("sides" in found)) return found;
        network.partition(found.sides.map((group) => this.#slotsOf(group)));
        return made(hosts, found.sides.map((group) => group.join(" ")).join(" | "));
      }
      case "healNetwork":
        network.heal();
        return made(hosts);
      case "linkLaw":
        network.setParameters(fault.law);
        return made(hosts, JSON.stringify(fault.law));
      case "copyDisk":
        return this.#on(fault.target, (host) =>
          this.#copies.set(fault.label, { host, copy: host.disk.copy(), wasSoleVoter: isSoleVoter(host) }),
        );
      case "restoreDisk":
      case "rollBackDisk": {
        const kept = this.#copies.get(fault.label);
        if (kept === undefined) return skipped(`there is no copy with the label "${fault.label}"`);
        if (isSoleVoter(kept.host)) return skipped(soleVoterText);
        if (kept.wasSoleVoter && fault.fault === "rollBackDisk") return skipped(refusalText);
        kept.host.kill({ powerLoss: false }, "killed to restore an old disk");
        kept.host.disk.restore(kept.copy, { wholeDisk: fault.fault === "rollBackDisk" });
        return made([kept.host]);
      }
      case "wipeDisk":
        return this.#each(fault.target, (host) => {
          if (isSoleVoter(host)) return soleVoterText;
          host.kill({ powerLoss: false }, "killed to wipe its disk");
          host.disk.wipe();
          return undefined;
        });
      case "clockJump":
        return this.#on(fault.target, (host) => host.clock.jump(timeUs, fault.byMs));
      case "clockDrift":
        return this.#on(fault.target, (host) => host.clock.setDrift(timeUs, fault.ppm));
      case "slowDisk":
      case "slowFile":
        return this.#on(fault.target, (host) => host.disk.slow(fault.byMs));
      case "fillDisk":
        return this.#on(fault.target, (host) => host.disk.fill());
      case "defragment":
        return this.#on(fault.target, (host) => host.disk.backend.defragment());
      case "disarmAlarms":
        this.#world.operator.disarm();
        return made(hosts, askedFor);
      case "failSync":
      case "failFile":
        return this.#on(fault.target, (host) => host.disk.failSyncs(fault));
      case "damageLog":
        return this.#flipBit(fault.target, (host) => host.damageLog(), "its log is empty");
      case "damageRecord":
        return this.#flipBit(fault.target, (host) => host.damageRecord(this.#salt), "it stores nothing yet");
      case "flipValue":
        return this.#flipBit(fault.target, (host) => this.#flipValue(host), "it stores nothing yet");
      case "mendDisk":
        return this.#on(fault.target, (host) => host.disk.repair());
      case "clogLinks":
        return this.#on(fault.target, (host) => network.clog(host.slot));
      case "interrupt":
        if (!simulatedMoments.has(fault.after)) return skipped(`only a drill sees ${fault.after}`);
        this.#interrupts.arm(fault);
        return made([], `waits until a member ${criticalMoments[fault.after]}`);
      case "changeRelease":
        return this.#each(fault.target, (host) => changeRelease(host, fault.version));
      case "enableDowngrade":
        return this.#each("leader", (host) => enableDowngrade(host, fault.version));
      case "healCore":
        return this.#heal(
          hosts.filter((host) => fault.members.includes(host.name)),
          "core",
        );
      case "healAll":
        return this.#heal(hosts, "all");
      default:
        return unreachable(fault);
    }
  }

  /** Hands the change to the operator, who records the result. */
  #ask(fault: MembershipFault): FaultResult {
    const { hosts, operator } = this.#world;
    const change = memberChangeOf(fault, (target) => this.#resolve(target)?.name);
    if (change === undefined) return skipped("there is no such member now");
    const named = hosts.filter(({ name }) => namesOf(change).includes(name));
    const hasJoined = (name: string): boolean => named.find((host) => host.name === name)?.hasJoined === true;
    const objection = objectionTo(change, (name) => (hasJoined(name) ? "now" : "later"));
    if (objection !== undefined) {
      return skipped(`it ${objection.text}`, [objection.member]);
    }
    operator.begin(change);
    return made(named, askedFor);
  }

  #heal(healed: readonly MemberHost[], what: "core" | "all"): FaultResult {
    const { plan, hosts, network, timeUs } = this.#world;
    for (const { interrupt, detail } of this.#interrupts.cancel()) this.#recordMiss(interrupt, detail);
    if (what === "all") network.heal();
    else network.healAmong(healed.map((host) => host.slot));
    for (const host of hosts) host.disk.freeSpace();
    this.#world.operator.disarm();
    for (const host of healed) {
      this.#resume(host);
      host.disk.repair();
      host.clock.setDrift(timeUs, plan.members[host.slot]?.clockDriftPpm ?? 0);
      host.clock.resume(timeUs);
      host.start();
    }
    return made(healed);
  }

  #resume(host: MemberHost): void {
    if (!host.paused) return;
    host.resume();
    this.#noteRole(host);
  }

  #noteRole(host: MemberHost): void {
    const raft = host.member?.raft;
    if (raft === undefined) return;
    const atMs = Math.floor(this.#world.timeUs / 1_000);
    const role = host.paused ? "paused" : raft.role;
    this.#world.recorder.record({ type: "role", atMs, member: host.name, role, term: raft.term });
  }

  #startAll(hosts: readonly MemberHost[]): FaultResult {
    const down = hosts.filter((host) => !host.hasProcess);
    for (const host of down) host.start();
    return made(down);
  }

  /** @param flip returns the place of the bit, or undefined if the member has none */
  #flipBit(target: FaultTarget, flip: (host: MemberHost) => string | undefined, whyNone: string): FaultResult {
    const host = this.#resolve(target);
    if (host === undefined) return withoutMember(target);
    const place = flip(host);
    return place === undefined ? skipped(whyNone, [host.name]) : made([host], `a bit of ${place} flipped`);
  }

  #flipValue(host: MemberHost): string | undefined {
    const place = host.disk.backend.flipValue(combine32(this.#world.plan.seed, this.#salt));
    if (place !== undefined) this.#world.invariants.dataChanged(host.slot);
    return place;
  }

  /** Makes a fault that every member can have. */
  #on(target: FaultTarget, make: (host: MemberHost) => void): FaultResult {
    return this.#each(target, (host) => void make(host));
  }

  /** @param make returns the reason if the member cannot have the fault */
  #each(target: FaultTarget, make: (host: MemberHost) => string | undefined): FaultResult {
    const host = this.#resolve(target);
    if (host === undefined) return withoutMember(target);
    const reason = make(host);
    return reason === undefined ? made([host]) : skipped(reason, [host.name]);
  }

  #resolve(target: FaultTarget): MemberHost | undefined {
    const found = memberOfTarget(target, this.#candidates());
    return this.#world.hosts.find(({ name }) => name === found);
  }

  #candidates(): Candidates {
    const { hosts } = this.#world;
    return {
      names: hosts.map(({ name }) => name),
      leader: () => leaderAmong(hosts, ({ member }) => member?.raft),
      isRunning: (name) => hosts.some((host) => host.name === name && host.isUp),
      choose: (count) => combine32(this.#world.plan.seed ^ 0xf0110, this.#salt) % count,
    };
  }

  #slotsOf(names: readonly string[]): readonly number[] {
    return this.#world.hosts.filter((host) => names.includes(host.name)).map((host) => host.slot);
  }
}

function start(host: MemberHost): string | undefined {
  if (host.hasProcess) return "it is already running";
  host.start();
  return undefined;
}

/** Entries acknowledged by a sole voter exist only on its disk, so no system can survive the loss of that disk. */
function isSoleVoter({ member }: MemberHost): boolean {
  const { voters, outgoing } = member?.raft.configuration ?? { voters: [], outgoing: [] };
  return member !== undefined && voters.length === 1 && outgoing.length === 0 && voters[0] === member.raft.id;
}
const soleVoterText = "it is the sole voter, so its acknowledged writes would be lost for ever";
/** The scope raft tests that refusal. */
const refusalText = "it was the sole voter and would serve at once, so it could take writes and then refuse to start";

/*
 * Carries out the planned faults on simulated machines, links, disks and clocks. Each planned fault is recorded once in
 * the history: as done, or as skipped with the reason.
 */

import type { Output } from "../../core/index.ts";
import { unreachable } from "../../core/index.ts";
import { Interrupts } from "../../scenarios/drive/interrupts.ts";
import type { Fault, FaultName, FaultTarget } from "../../scenarios/plan/faults.ts";
import { criticalMoments } from "../../scenarios/plan/moments.ts";
import {
  isMembershipFault,
  type MembershipFault,
  memberChangeOf,
  namesOf,
  objectionTo,
} from "../../scenarios/session/operator.ts";
import type { Recorder } from "../../scenarios/session/recorder.ts";
import type { Invariants } from "../invariants.ts";
import { combine32 } from "../random.ts";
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
  readonly operator: Operator;
  readonly timeUs: number;
  readonly hosts: readonly MemberHost[];
  readonly network: SimNetwork;
  readonly invariants: Invariants;
}

/** The members that the fault affected, and the reason when it was skipped. */
interface Made {
  readonly hosts: readonly MemberHost[];
  readonly detail?: string;
  readonly skipped?: string;
}

/** The faults that this simulator always skips, with the reason. */
export const unsimulatedFaults = {
  slowLinks: "only drills and simulated etcd members have this fault",
  failpoint: "only a drill can make this fault",
  delayLink: "only simulated etcd members have this fault",
  stall: "only simulated etcd members have this fault",
} as const;

/** Half of all kills happen within a step, after 0 to 5 of its outputs. */
const outputsMax = 6;

export class Faults {
  readonly #interrupts: Interrupts;
  readonly #world: FaultWorld;
  readonly #recorder: Recorder;
  readonly #seed: number;
  readonly #drifts: readonly number[];
  readonly #copies = new Map<string, { readonly host: MemberHost; readonly copy: DiskCopy }>();
  #salt = 0;

  constructor(options: {
    readonly world: FaultWorld;
    readonly recorder: Recorder;
    readonly seed: number;
    /** Planned drift of each member's clock, which healing restores. */
    readonly driftsPpm: readonly number[];
  }) {
    this.#world = options.world;
    this.#recorder = options.recorder;
    this.#seed = options.seed;
    this.#drifts = options.driftsPpm;
    this.#interrupts = new Interrupts({
      later: (afterMs, action) => this.#world.later(afterMs, action),
      nowMs: () => Math.floor(this.#world.timeUs / 1_000),
      makeFault: (fault, done) => {
        this.#world.makeFault(fault);
        done();
      },
      nameOf: (target, answer) => answer(this.#resolve(target)?.name),
      record: ({ fault }, { member, detail }) =>
        this.#record(fault, { hosts: this.#world.hosts.filter(({ name }) => name === member), detail }),
    });
  }

  /** Call this before the host carries out the outputs of a step. */
  beforeOutputs(host: MemberHost, outputs: readonly Output[]): void {
    const due = interruptOf(this.#interrupts, outputs);
    if (due === undefined) return;
    const makeAtOnce = (fault: Fault): boolean => {
      if (fault.fault !== "kill") return false;
      host.killWithinStep({ afterOutputs: due.afterOutputs, powerLoss: fault.powerLoss });
      this.#record("kill", { hosts: [host], detail: "" });
      return true;
    };
    this.#interrupts.begin(due.interrupt, { member: host.name, makeAtOnce });
  }

  /** @param salt determines the random details of the fault. Default: the next number after the previous salt */
  make(fault: Fault, salt = this.#salt + 1): void {
    this.#salt = salt;
    for (const host of this.#world.hosts) host.settleCrash();
    this.#record(fault.fault, this.#make(fault));
  }

  #record(fault: FaultName, { hosts, detail, skipped }: Made): void {
    this.#recorder.record({
      type: "fault",
      atMs: Math.floor(this.#world.timeUs / 1_000),
      fault,
      members: hosts.map((host) => host.name),
      result: skipped === undefined ? "done" : "skipped",
      detail: skipped ?? detail ?? "",
    });
  }

  #make(fault: Fault): Made {
    const { hosts, network, timeUs } = this.#world;
    if (isMembershipFault(fault)) return this.#ask(fault);
    switch (fault.fault) {
      case "kill":
        return this.#each(fault.target, (host) => {
          if (!host.isUp) return "it is already stopped";
          const randomValue = combine32(this.#seed, this.#salt);
          if ((randomValue & 1) === 0) host.kill(fault, "killed");
          else host.killWithinStep({ afterOutputs: (randomValue >>> 1) % outputsMax, powerLoss: fault.powerLoss });
          return undefined;
        });
      case "terminate":
      case "shutDown":
        return this.#make({ fault: "kill", target: fault.target, powerLoss: false });
      case "slowLinks":
      case "failpoint":
      case "delayLink":
      case "stall":
        return { hosts: [], skipped: unsimulatedFaults[fault.fault] };
      case "killAll":
        for (const host of hosts) host.kill(fault, "killed");
        return { hosts };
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
          for (const host of hosts) this.#resume(host);
          return { hosts };
        }
        return this.#each(fault.target, (host) => {
          if (!host.paused) return "it is not paused";
          this.#resume(host);
          return undefined;
        });
      case "isolate":
        return this.#each(fault.target, (host) => {
          network.isolate(host.slot);
          return undefined;
        });
      case "cutOneWay": {
        const from = this.#resolve(fault.from);
        const to = this.#resolve(fault.to);
        if (from === undefined || to === undefined || from === to)
          return { hosts: [], skipped: "there is no such pair of members" };
        network.cutOneWay(from.slot, to.slot);
        return { hosts: [from, to] };
      }
      case "partition":
        network.partition(fault.groups.map((group) => this.#slotsOf(group)));
        return { hosts, detail: fault.groups.map((group) => group.join(" ")).join(" | ") };
      case "healNetwork":
        network.heal();
        return { hosts };
      case "linkLaw":
        network.setParameters(fault.law);
        return { hosts, detail: JSON.stringify(fault.law) };
      case "copyDisk":
        return this.#each(fault.target, (host) => {
          this.#copies.set(fault.label, { host, copy: host.disk.copy() });
          return undefined;
        });
      case "restoreDisk":
      case "rollBackDisk": {
        const kept = this.#copies.get(fault.label);
        if (kept === undefined) return { hosts: [], skipped: `there is no copy with the label "${fault.label}"` };
        if (isSoleVoter(kept.host)) return { hosts: [], skipped: soleVoterText };
        kept.host.kill({ powerLoss: false }, "killed to restore an old disk");
        kept.host.disk.restore(kept.copy, { wholeDisk: fault.fault === "rollBackDisk" });
        return { hosts: [kept.host] };
      }
      case "wipeDisk":
        return this.#each(fault.target, (host) => {
          if (isSoleVoter(host)) return soleVoterText;
          host.kill({ powerLoss: false }, "killed to wipe its disk");
          host.disk.wipe();
          return undefined;
        });
      case "clockJump":
        return this.#each(fault.target, (host) => {
          host.clock.jump(timeUs, fault.byMs);
          return undefined;
        });
      case "clockDrift":
        return this.#each(fault.target, (host) => {
          host.clock.setDrift(timeUs, fault.ppm);
          return undefined;
        });
      case "slowDisk":
      case "slowFile":
        return this.#each(fault.target, (host) => {
          host.disk.slow(fault.byMs);
          return undefined;
        });
      case "fillDisk":
        return this.#each(fault.target, (host) => {
          host.disk.fill();
          return undefined;
        });
      case "defragment":
        return this.#each(fault.target, (host) => {
          host.disk.backend.defragment();
          return undefined;
        });
      case "disarmAlarms":
        this.#world.operator.disarm();
        return { hosts, detail: "asked for" };
      case "failSync":
      case "failFile":
        return this.#each(fault.target, (host) => {
          host.disk.failSyncs(fault);
          return undefined;
        });
      case "damageLog": {
        const host = this.#resolve(fault.target);
        if (host === undefined) return { hosts: [], skipped: `there is no ${fault.target}` };
        const place = host.damageLog();
        return place === undefined
          ? { hosts: [host], skipped: "its log is empty" }
          : { hosts: [host], detail: `a bit of ${place} flipped` };
      }
      case "flipValue": {
        const host = this.#resolve(fault.target);
        if (host === undefined) return { hosts: [], skipped: `there is no ${fault.target}` };
        const place = host.disk.backend.flipValue(combine32(this.#seed, this.#salt));
        if (place !== undefined) this.#world.invariants.dataChanged(host.slot);
        return place === undefined
          ? { hosts: [host], skipped: "it stores nothing yet" }
          : { hosts: [host], detail: `a bit of ${place} flipped` };
      }
      case "mendDisk":
        return this.#each(fault.target, (host) => {
          host.disk.repair();
          return undefined;
        });
      case "clogLinks":
        return this.#each(fault.target, (host) => {
          network.clog(host.slot);
          return undefined;
        });
      case "interrupt":
        if (!simulatedMoments.has(fault.after)) return { hosts: [], skipped: `only a drill sees ${fault.after}` };
        this.#interrupts.arm(fault);
        return { hosts: [], detail: `waits until a member ${criticalMoments[fault.after]}` };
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
  #ask(fault: MembershipFault): Made {
    const { hosts, operator } = this.#world;
    const change = memberChangeOf(fault, (target) => this.#resolve(target)?.name);
    if (change === undefined) return { hosts: [], skipped: "there is no such member now" };
    const named = hosts.filter(({ name }) => namesOf(change).includes(name));
    const hasJoined = (name: string): boolean => named.find((host) => host.name === name)?.hasJoined === true;
    const objection = objectionTo(change, (name) => (hasJoined(name) ? "now" : "later"));
    if (objection !== undefined) {
      return { hosts: named.filter(({ name }) => name === objection.member), skipped: `it ${objection.text}` };
    }
    operator.begin(change);
    return { hosts: named, detail: "asked for" };
  }

  #heal(healed: readonly MemberHost[], what: "core" | "all"): Made {
    const { hosts, network, timeUs } = this.#world;
    this.#interrupts.cancel();
    if (what === "all") network.heal();
    else network.healAmong(healed.map((host) => host.slot));
    for (const host of hosts) host.disk.freeSpace();
    this.#world.operator.disarm();
    for (const host of healed) {
      this.#resume(host);
      host.disk.repair();
      host.clock.setDrift(timeUs, this.#drifts[host.slot] ?? 0);
      host.start();
    }
    return { hosts: healed };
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
    this.#recorder.record({ type: "role", atMs, member: host.name, role, term: raft.term });
  }

  #startAll(hosts: readonly MemberHost[]): Made {
    const down = hosts.filter((host) => !host.isUp);
    for (const host of down) host.start();
    return { hosts: down };
  }

  #each(target: FaultTarget, make: (host: MemberHost) => string | undefined): Made {
    const host = this.#resolve(target);
    if (host === undefined) return { hosts: [], skipped: `there is no ${target}` };
    const skipped = make(host);
    return skipped === undefined ? { hosts: [host] } : { hosts: [host], skipped };
  }

  /**
   * `leader` is the running leader of the highest term. `follower` is another running member, chosen at random for each
   * fault.
   */
  #resolve(target: FaultTarget): MemberHost | undefined {
    const { hosts } = this.#world;
    if (target !== "leader" && target !== "follower") return hosts.find((host) => host.name === target);
    let leader: MemberHost | undefined;
    for (const host of hosts) {
      if (host.member?.raft.role !== "leader") continue;
      if (leader?.member === undefined || host.member.raft.term > leader.member.raft.term) leader = host;
    }
    if (target === "leader") return leader;
    const followers = hosts.filter((host) => host.isUp && host !== leader);
    return followers[combine32(this.#seed ^ 0xf0110, this.#salt) % Math.max(1, followers.length)];
  }

  #slotsOf(names: readonly string[]): readonly number[] {
    return this.#world.hosts.filter((host) => names.includes(host.name)).map((host) => host.slot);
  }
}

function start(host: MemberHost): string | undefined {
  if (host.isUp) return "it is already running";
  host.start();
  return undefined;
}

/** Entries acknowledged by a sole voter exist only on its disk, so no system can survive the loss of that disk. */
function isSoleVoter({ member }: MemberHost): boolean {
  const { voters, outgoing } = member?.raft.configuration ?? { voters: [], outgoing: [] };
  return member !== undefined && voters.length === 1 && outgoing.length === 0 && voters[0] === member.raft.id;
}
const soleVoterText = "it is the sole voter, so its acknowledged writes would be lost for ever";

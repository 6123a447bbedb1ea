/*
 * The simulated machines, links, disks and clocks of the core's cluster, as the makers of faults change them. Each change
 * happens within one event.
 */

import { assert } from "../../../core/index.ts";
import type { AbilityWith } from "../../../scenarios/plan/faults/abilities.ts";
import { type Fault, type FaultName, type FaultOf, faultTable } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { type FaultResult, skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import { type Candidates, leaderAmong } from "../../../scenarios/run/faults/fault-targets.ts";
import type { Machines, OwnFaults } from "../../../scenarios/run/faults/machines.ts";
import { described } from "../../../scenarios/run/faults/makers/maker.ts";
import { killedBy } from "../../../scenarios/run/process-ends.ts";
import type { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { atOnce, computed, type Work } from "../../../scenarios/run/work.ts";
import { combine32 } from "../../machine/random.ts";
import type { Invariants } from "../invariants.ts";
import { simulatedMoments } from "./interrupts.ts";
import type { DiskCopy } from "./machine/host-disk.ts";
import type { MemberHost } from "./machine/member-host.ts";
import type { SimNetwork } from "./network.ts";
import type { Operator } from "./operator.ts";

export interface MachinesWorld {
  readonly plan: Plan;
  readonly recorder: Recorder;
  readonly operator: Operator;
  readonly timeUs: number;
  readonly hosts: readonly MemberHost[];
  readonly network: SimNetwork;
  readonly invariants: Invariants;
}

/** Why the faults that need one of these abilities are skipped. Faults of file calls hit the syncs instead. */
const lacks: { readonly [ability: string]: string | undefined } = {
  fileCalls: undefined,
  slowLinks: "only drills and simulated etcd members have this fault",
  failpoints: "only a drill can make this fault",
  breaks: "only the nodes of a store file have this fault",
  silence: "only drills and simulated stores have this fault",
  threadPool: "only nodes with inProcess have this fault",
  oneWayDelay: "only simulated stores and stock etcd have this fault",
  goroutines: "only simulated etcd members have this fault",
  diskDamage: "only the nodes of a store file have this fault",
  connections: "only the services of a folder have this fault",
  reads: "only the machines of a folder have this fault",
  clients: "only the client of a store file has this fault",
  messages: "only the core of a store file has this fault",
  operations: "only a store file defines operations",
} satisfies Record<AbilityWith<"programs" | "special">, unknown>;

/** Returns undefined if the core's cluster makes this fault. */
export const whyUnsimulated = (name: FaultName): string | undefined => lacks[faultTable[name].needs];

/** Makes the change when the work is started. */
const atOnceWith = <Result>(result: Result, change: () => void): Work<Result> => described(atOnce(change), result);

function refuse(): never {
  throw new Error("a fault that the simulated core lacks was not skipped");
}

export class CoreMachines implements Machines {
  readonly names: readonly string[];
  readonly shutdownMsPerPeer = 0;
  readonly keepsUnsyncedData = false;
  readonly operator: Operator;
  readonly operations = undefined;
  /** Determines the random details of the present fault. */
  salt = 0;
  /** If the present fault is a kill, it comes within a step, after so many of its outputs. Undefined: at once. */
  afterOutputs: number | undefined;
  readonly #world: MachinesWorld;
  readonly #copies = new Map<string, { host: MemberHost; copy: DiskCopy; wasSoleVoter: boolean }>();

  constructor(world: MachinesWorld) {
    this.#world = world;
    this.names = world.hosts.map(({ name }) => name);
    this.operator = world.operator;
  }

  whyNot(fault: Fault): string | undefined {
    if (fault.fault === "interrupt" && !simulatedMoments.has(fault.after)) return `only a drill sees ${fault.after}`;
    return whyUnsimulated(fault.fault);
  }

  *candidates(): Work<Candidates> {
    const { hosts, plan } = this.#world;
    return {
      names: this.names,
      leader: () => leaderAmong(hosts, ({ member }) => member?.raft),
      isRunning: (name) => this.#host(name).isUp,
      choose: (count) => combine32(plan.seed ^ 0xf0110, this.salt) % count,
    };
  }

  stateOf: Machines["stateOf"] = (name) =>
    this.#host(name).paused ? "paused" : this.#host(name).hasProcess ? "running" : "down";
  /** A removed member is started again too, because it must find out about its removal. */
  isMember = (name: string): boolean => this.#host(name).hasJoined;

  kill = (names: readonly string[]): Work => atOnce(() => this.#kill(names, { powerLoss: false }));
  losePower: Machines["losePower"] = (names) => atOnceWith([], () => this.#kill(names, { powerLoss: true }));
  /** The core has no signals, so a shutdown is a kill. */
  shutDown: Machines["shutDown"] = (name) =>
    atOnceWith(killedBy("SIGKILL"), () => this.#kill([name], { powerLoss: false }));
  stopSignalOf = (): string => "SIGKILL";

  #kill(names: readonly string[], how: { readonly powerLoss: boolean }): void {
    const { afterOutputs } = this;
    for (const host of names.map(this.#host)) {
      if (afterOutputs === undefined) host.kill(how, "killed");
      else host.killWithinStep({ ...how, afterOutputs });
    }
  }

  start: Machines["start"] = (names) =>
    atOnceWith([], () => {
      for (const name of names) this.#host(name).start();
    });

  pause = (name: string): boolean => this.#setPaused(this.#host(name), true);
  resume = (name: string): boolean => this.#setPaused(this.#host(name), false);

  #setPaused(host: MemberHost, isPaused: boolean): boolean {
    const raft = host.member?.raft;
    if (raft === undefined || host.paused === isPaused) return false;
    if (isPaused) host.pause();
    else host.resume();
    const atMs = Math.floor(this.#world.timeUs / 1_000);
    const role = isPaused ? "paused" : raft.role;
    this.#world.recorder.record({ type: "role", atMs, member: host.name, role, term: raft.term });
    return true;
  }

  cut: Machines["cut"] = (links) =>
    atOnce(() => {
      for (const { from, to } of links) this.#world.network.cutOneWay(this.#host(from).slot, this.#host(to).slot);
    });
  clog = (name: string): Work => atOnce(() => this.#world.network.clog(this.#host(name).slot));
  slowLinks = refuse;
  setLinks: Machines["setLinks"] = (law) =>
    atOnceWith(JSON.stringify(law), () => this.#world.network.setParameters(law));
  healLinks = (among: readonly string[]): Work =>
    atOnce(() => this.#world.network.healAmong(among.map((name) => this.#host(name).slot)));

  slowDisk: Machines["slowDisk"] = (name, { byMs }) => atOnce(() => this.#host(name).disk.slow(byMs));
  failDisk: Machines["failDisk"] = (name, fault) =>
    fault.fault === "failRead" ? refuse() : atOnce(() => this.#host(name).disk.failSyncs(fault));
  fillDisk = (name: string): Work<string> => atOnceWith("its disk is full", () => this.#host(name).disk.fill());
  freeDisk = (name: string): Work => atOnce(() => this.#host(name).disk.freeSpace());
  repairDisk = (name: string): Work => atOnce(() => this.#host(name).disk.repair());
  damageFiles = refuse;

  jumpClock = (name: string, byMs: number): void => this.#host(name).clock.jump(this.#world.timeUs, byMs);
  driftClock = (name: string, ppm: number): void => this.#host(name).clock.setDrift(this.#world.timeUs, ppm);

  restorePace(name: string): void {
    const { clock, slot } = this.#host(name);
    this.driftClock(name, this.#world.plan.members[slot]?.clockDriftPpm ?? 0);
    clock.resume(this.#world.timeUs);
  }

  /** The world finds all moments in the outputs of steps. */
  watch = (): Work => atOnce();
  endWaits = (): Work => atOnce();

  readonly own: OwnFaults = {
    copyDisk: (name, { label }) => {
      const host = this.#host(name);
      return atOnceWith({ members: [name], detail: "" }, () =>
        this.#copies.set(label, { host, copy: host.disk.copy(), wasSoleVoter: isSoleVoter(host) }),
      );
    },
    restoreDisk: (fault) => computed(() => this.#restore(fault)),
    wipeDisk: (name) => computed(() => wipe(this.#host(name))),
    damageLog: (name) => flipBit(name, () => this.#host(name).damageLog(), "its log is empty"),
    damageRecord: (name) => flipBit(name, () => this.#host(name).damageRecord(this.salt), "it stores nothing yet"),
    flipValue: (name) => flipBit(name, () => this.#flipValue(this.#host(name)), "it stores nothing yet"),
  };

  #restore({ fault, label }: FaultOf<"restoreDisk" | "rollBackDisk">): FaultResult {
    const kept = this.#copies.get(label);
    if (kept === undefined) return skipped(`there is no copy with the label "${label}"`);
    if (isSoleVoter(kept.host)) return skipped(soleVoterText);
    if (kept.wasSoleVoter && fault === "rollBackDisk") return skipped(refusalText);
    kept.host.kill({ powerLoss: false }, "killed to restore an old disk");
    kept.host.disk.restore(kept.copy, { wholeDisk: fault === "rollBackDisk" });
    return { members: [kept.host.name], detail: "" };
  }

  #flipValue(host: MemberHost): string | undefined {
    const place = host.disk.backend.flipValue(combine32(this.#world.plan.seed, this.salt));
    if (place !== undefined) this.#world.invariants.dataChanged(host.slot);
    return place;
  }

  readonly #host = (name: string): MemberHost => {
    const host = this.#world.hosts[this.names.indexOf(name)];
    assert(host !== undefined, "the makers of faults name only members of the plan");
    return host;
  };
}

function wipe(host: MemberHost): FaultResult {
  if (isSoleVoter(host)) return skipped(soleVoterText, [host.name]);
  host.kill({ powerLoss: false }, "killed to wipe its disk");
  host.disk.wipe();
  return { members: [host.name], detail: "" };
}

/** @param flip returns the place of the bit, or undefined if the member has none */
const flipBit = (name: string, flip: () => string | undefined, whyNone: string): Work<FaultResult> =>
  computed(() => {
    const place = flip();
    return place === undefined ? skipped(whyNone, [name]) : { members: [name], detail: `a bit of ${place} flipped` };
  });

/** Entries acknowledged by a sole voter exist only on its disk, so no system can survive the loss of that disk. */
function isSoleVoter({ member }: MemberHost): boolean {
  const { voters, outgoing } = member?.raft.configuration ?? { voters: [], outgoing: [] };
  return member !== undefined && voters.length === 1 && outgoing.length === 0 && voters[0] === member.raft.id;
}
const soleVoterText = "it is the sole voter, so its acknowledged writes would be lost for ever";
/** The scope raft tests that refusal. */
const refusalText = "it was the sole voter and would serve at once, so it could take writes and then refuse to start";

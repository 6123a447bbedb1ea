/*
 * The simulated machines, as the table of faults changes them. All but a shutdown happens within one event.
 */

import { assert, type Random } from "../../core/index.ts";
import { type FileCall, ruleOf } from "../../scenarios/disk/call-faults.ts";
import type { Fault, FaultOf, Interrupt, LinkParameters } from "../../scenarios/plan/faults/faults.ts";
import { isMessageFault } from "../../scenarios/plan/faults/faults.ts";
import { type CriticalMoment, isDiskMoment } from "../../scenarios/plan/faults/moments.ts";
import type { LossKind } from "../../scenarios/plan/hazards.ts";
import type { DataFiles } from "../../scenarios/run/faults/disk-damage.ts";
import { etcdShutdownMsPerPeer, type FaultResult, skipped } from "../../scenarios/run/faults/fault-effect.ts";
import { type Candidates, leaderAmong } from "../../scenarios/run/faults/fault-targets.ts";
import { diskTraps, type Occasion } from "../../scenarios/run/faults/interrupts.ts";
import type { Link, Machines, OwnFaults } from "../../scenarios/run/faults/machines.ts";
import type { Signs } from "../../scenarios/run/faults/observed-effect.ts";
import type { Run } from "../../scenarios/run/run.ts";
import { atOnce, computed, launch, type Work } from "../../scenarios/run/work.ts";
import { isOfLostDisk } from "../../scenarios/targets/etcd/lost-disks.ts";
import { excepts } from "../../scenarios/targets/store/contract.ts";
import { everyLink, Links, linksOf, settingsOf } from "./links.ts";
import type { GuestNode } from "./node.ts";
import { whyNotSimulated } from "./profile.ts";
import type { GuestServer } from "./server.ts";
import type { Stage } from "./stage.ts";
import { beginStall } from "./stall-fault.ts";

export class GuestMachines implements Machines {
  readonly names: readonly string[];
  readonly shutdownMsPerPeer: number;
  readonly keepsUnsyncedData = true;
  readonly restartsAfterDiskError: boolean | undefined;
  readonly stopMs: number | undefined;
  readonly operator: Machines["operator"];
  readonly operations: Machines["operations"];
  readonly own: OwnFaults;
  /** The stalls that no goroutine has met so far. */
  readonly #idleStalls = new Set<{ readonly fault: Fault; readonly name: string }>();
  readonly #stage: Stage;
  readonly #server: GuestServer;
  readonly #run: Run;
  readonly #links: Links;
  /** The function that begins each interrupt that waits at a trap of the disks, by the trap's id. */
  readonly #traps: ((occasion: Occasion) => void)[] = [];

  constructor(stage: Stage, server: GuestServer, run: Run) {
    this.#stage = stage;
    this.#server = server;
    this.#run = run;
    this.#links = new Links(stage, server.nodes);
    this.names = server.nodes.map(({ name }) => name);
    this.restartsAfterDiskError = server.store && excepts(server.store, "disk-recovery");
    this.stopMs = server.store?.limits?.stopMs;
    this.shutdownMsPerPeer = server.store === undefined && !server.isOwnMember ? etcdShutdownMsPerPeer : 0;
    this.operator = server.operator;
    this.operations = server.operations;
    this.own = {
      ...this.#ofAllServers,
      ...server.lostDisks?.faults,
      ...(server.messages && { hitMessages: server.messages.arm }),
    };
  }

  signs(): Signs {
    const disks = new Map(this.names.map((name) => [name, this.#stage.diskUses.of(name)]));
    return { disks, stoppedData: this.#links.stoppedPackets };
  }

  /** A node has reached a moment. It is inside a call to its host, so a kill comes before that call. */
  notice(member: string, moment: CriticalMoment): void {
    this.#run.table.notice(moment, { member, makeAtOnce: this.#killAtOnce });
  }

  readonly #killAtOnce = (fault: Fault): boolean => {
    const isKill = fault.fault === "kill" || fault.fault === "killAll";
    if (isKill) launch(this.#run.makeFault(fault));
    return isKill;
  };

  recordIdleFaults(): void {
    for (const { fault, name } of this.#idleStalls)
      this.#run.log.record(fault, skipped("no goroutine or thread passed its sites", [name]));
  }

  whyNot(fault: Fault): string | undefined {
    // The table skips these faults if the server lacks them.
    if (fault.fault === "operation" || fault.fault === "dropClient") return undefined;
    if (isMessageFault(fault) && this.#server.messages !== undefined) return undefined;
    const isOfConnection = fault.fault === "silenceConnections" || fault.fault === "breakConnection";
    if (isOfConnection && this.#server.store !== undefined) return undefined;
    if (fault.fault === "lateFileCalls" && this.#server.hasThreadPools) return undefined;
    if (("clientPort" in fault || fault.fault === "failRead") && this.#server.ownLoad !== undefined) return undefined;
    if (this.#server.isOwnMember && this.#server.lostDisks === undefined && isOfLostDisk(fault))
      return "the plan was recorded by a release without this fault; run its scenario again";
    if (fault.fault !== "damageDisk") return whyNotSimulated(fault, this.#server.isOwnMember);
    return this.#server.store?.survivesDamage?.includes(fault.how)
      ? undefined
      : "the server does not promise to survive it";
  }

  *candidates(): Work<Candidates> {
    const { random, nowMs } = this.#stage;
    const server = this.#server;
    if (server.learnRoles !== undefined) yield* server.learnRoles();
    return {
      names: this.names,
      leader: () => leaderAmong(server.nodes, ({ belief }) => belief),
      isRunning: (name) => this.stateOf(name) === "running" && this.isMember(name),
      // The stream depends on the time, so that removing another fault does not change the choice.
      choose: (count) => random.fork(`follower/${Math.floor(nowMs())}`).below(count),
    };
  }

  stateOf = (name: string) => this.#node(name).state;
  isMember = (name: string): boolean => this.#node(name).membership === "now";
  pause = (name: string): boolean => this.#node(name).pause();
  resume = (name: string): boolean => this.#node(name).resume();

  *losePower(names: readonly string[], kind?: LossKind): Work<readonly string[]> {
    return names.map((name) => this.#node(name).kill({ powerLoss: true, kind }) ?? "");
  }

  kill(names: readonly string[]): Work {
    return atOnce(() => {
      for (const name of names) this.#node(name).kill({ powerLoss: false });
    });
  }

  shutDown: Machines["shutDown"] = (name, withinMs, missed) => this.#node(name).shutDown(withinMs, missed);
  stopSignalOf = (name: string): string => this.#node(name).stopSignal.name;

  *start(names: readonly string[], how: { readonly isHealing: boolean }): Work<readonly string[]> {
    for (const name of names) this.#node(name).start();
    const { lostDisks } = this.#server;
    return lostDisks === undefined ? [] : yield* lostDisks.replaceWiped(names, how);
  }

  cut = (links: readonly Link[]): Work =>
    atOnce(() => this.#links.block((a, b) => links.some(({ from, to }) => from === a && to === b)));
  clog = (name: string): Work => atOnce(() => this.#links.block(linksOf([name]), "clogged"));
  healLinks = (among: readonly string[]): Work =>
    atOnce(() => this.#links.heal((a, b) => among.includes(a) && among.includes(b)));

  slowLinks(names: readonly string[], { delayMs, bytesPerSecond }: FaultOf<"slowLinks">): Work {
    return atOnce(() => {
      this.#links.delay(linksOf(names), delayMs);
      this.#links.set(linksOf(names), { bytesPerSecond });
    });
  }

  setLinks(law: LinkParameters): Work<string> {
    return computed(() => {
      this.#links.set(everyLink, settingsOf(law));
      return `delay ${law.minDelayMs}..${law.maxDelayMs} ms, ${law.lossPpm} ppm of packets lost`;
    });
  }

  slowDisk(name: string, fault: FaultOf<"slowDisk" | "slowFile">): Work {
    return atOnce(() => {
      this.#stage.diskFaults.addRule(name, ruleOf(fault));
    });
  }

  failDisk(name: string, fault: FaultOf<"failSync" | "failFile" | "failRead">): Work {
    return atOnce(() => {
      this.#stage.diskFaults.addRule(name, ruleOf(fault));
      this.#node(name).times.isDiskRepaired = false;
    });
  }

  fillDisk(name: string): Work<string> {
    return computed(() => {
      const { machine, times } = this.#node(name);
      machine.disk.tree.freeBytes = 0;
      times.isDiskRepaired = false;
      return "its disk is full";
    });
  }

  freeDisk(name: string): Work {
    return atOnce(() => {
      this.#node(name).machine.disk.tree.freeBytes = Number.POSITIVE_INFINITY;
    });
  }

  *repairDisk(name: string): Work {
    this.#node(name).times.isDiskRepaired = true;
    this.#stage.diskFaults.repair(name);
    yield* this.freeDisk(name);
  }

  damageFiles(name: string, damage: (files: DataFiles, random: Random) => FaultResult): Work<FaultResult> {
    return computed(() => {
      const node = this.#node(name);
      node.kill({ powerLoss: false });
      const result = damage(node.files, this.#stage.random);
      node.machine.disk.tree.syncAll();
      node.times.isDamaged ||= result.skipped !== true;
      return result;
    });
  }

  jumpClock(name: string, byMs: number): void {
    const { clock, meter } = this.#node(name).machine;
    if (byMs > 0) meter?.noteSkip(byMs);
    clock.jump(byMs);
  }

  driftClock = (name: string, ppm: number): void => this.#node(name).machine.clock.setDrift(ppm);

  restorePace(name: string): void {
    this.#node(name).machine.stalls.clear();
    this.#node(name).resetDrift();
  }

  watch({ after: moment, count }: Interrupt, begin: (occasion: Occasion) => void): Work {
    return atOnce(() => {
      if (!isDiskMoment(moment)) return;
      this.#stage.diskFaults.addTrap({ ...diskTraps[moment], count, id: this.#traps.push(begin) - 1 });
    });
  }

  /** A disk holds a call of that member. */
  noticeTrap(id: number, call: FileCall): void {
    const { member } = call;
    const process = this.#server.nodes[this.names.indexOf(member)]?.process;
    const inCall = process?.cannotBeHeld && process.isRunning && { makeAtOnce: this.#killAtOnce };
    this.#traps[id]?.({ member, call, release: () => this.#stage.diskFaults.removeTrap(id), ...inCall });
  }

  endWaits(): Work {
    return atOnce(() => {
      for (const id of this.#traps.keys()) this.#stage.diskFaults.removeTrap(id);
      this.#server.messages?.end();
      this.#links.endWaits();
    });
  }

  readonly #ofAllServers: OwnFaults = {
    delayLink: ({ from, to }, delayMs) => this.#links.delay((a, b) => a === from && b === to, delayMs),
    lagConnections: (name, percent) => this.#links.lag(linksOf([name]), percent),
    silenceConnections: (name, { connection }) => computed(() => this.#silence(name, connection)),
    lateFileCalls: (name, { byMs, percent }) => {
      const random = this.#stage.random.fork(`late calls/${name}`);
      this.#stage.diskFaults.delayBeginnings(name, () => (random.below(100) < percent ? 1 + random.below(byMs) : 0));
    },
    hitConnection: ({ from, to }, fault) => this.#links.hit((a, b) => a === from && b === to, fault),
    breakConnection: (fault, report) =>
      atOnce(() => this.#links.breakConnection(fault, (name) => this.#server.isAsked?.(name) === true, report)),
    stall: (name, fault) => {
      const idle = { fault, name };
      this.#idleStalls.add(idle);
      beginStall(fault, this.#node(name), this.#stage, () => {
        if (this.#idleStalls.delete(idle)) this.#run.log.count(fault, { members: [name], detail: "" });
        this.notice(name, "goroutineStalled");
      });
    },
  };

  /** @param position undefined: all open connections of the node */
  #silence(name: string, position: number | undefined): FaultResult {
    const { ip } = this.#node(name).machine;
    const open = this.#stage.network.peerConnections.filter(
      ({ client, server, socket }) => (client === ip || server.ip === ip) && socket.isOpen && !socket.isConnecting,
    );
    const chosen = position === undefined ? open : open.filter((_, at) => at === position % open.length);
    for (const flow of chosen.flatMap(({ flows }) => flows)) flow.silence();
    const [first] = chosen;
    if (first === undefined) return skipped("it has no open connection", [name]);
    if (position === undefined)
      return { members: [name], detail: `${chosen.length} connections drop all further data` };
    const nameOf = (of: number): string => this.#server.nodes.find(({ machine }) => machine.ip === of)?.name ?? name;
    const members = [nameOf(first.client), nameOf(first.server.ip)];
    return { members, detail: `a connection ${members.join(" → ")}:${first.server.port} drops all further data` };
  }

  #node(name: string): GuestNode {
    const node = this.#server.nodes[this.names.indexOf(name)];
    assert(node !== undefined, "the table of faults names only nodes of the plan");
    return node;
  }
}

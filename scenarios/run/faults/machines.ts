/*
 * What the makers of faults ask of a world: the simulator of the core or of programs, or a drill. A method changes the
 * machines. It chooses no target and records nothing.
 */

import type { Random } from "../../../core/index.ts";
import type { Fault, FaultOf, Interrupt, LinkParameters, MessageFault } from "../../plan/faults/faults.ts";
import type { LossKind } from "../../plan/hazards.ts";
import type { End } from "../process-ends.ts";
import type { OnMissedLimit } from "../run-on.ts";
import type { MemberChange } from "../session/operator.ts";
import type { Signal, Work } from "../work.ts";
import type { DataFiles } from "./disk-damage.ts";
import type { FaultResult } from "./fault-effect.ts";
import type { Roster } from "./fault-targets.ts";
import type { Occasion } from "./interrupts.ts";

/** One direction between two members. */
export interface Link {
  readonly from: string;
  readonly to: string;
}

/** All links, in both directions, for which the condition holds. */
export function linksBetween(names: readonly string[], isChosen = (_from: string, _to: string) => true): Link[] {
  return names.flatMap((from) => names.filter((to) => to !== from && isChosen(from, to)).map((to) => ({ from, to })));
}

export interface Machines extends Roster {
  /** Faultline has not started the nodes. Only the faults of the plan may touch them, and no check or study. */
  readonly areForeign?: true;
  /** With it, the methods below only collect the changes of a fault, and the cycle makes them. */
  readonly cycle?: FaultCycle;
  /** The fault `shutDown` allows this much more time for each peer. */
  readonly shutdownMsPerPeer: number;
  /** The time that the server may need after SIGTERM, if its file says so. */
  readonly stopMs?: number | undefined;
  /** True: the repair of a failing or full disk restarts its member. */
  readonly restartsAfterDiskError?: boolean | undefined;
  /** Returns undefined if this world can make the fault. */
  whyNot(fault: Fault): string | undefined;
  stateOf(name: string): "running" | "paused" | "down";
  /** Whether it belongs to the cluster now. */
  isMember(name: string): boolean;

  kill(names: readonly string[]): Work;
  /** Whether a power loss still finds the unsynced data of a process that has ended. */
  readonly keepsUnsyncedData: boolean;
  /** Kills those that run. Returns the loss of each as a phrase, or none if the losses come later. A world may ignore `kind`. */
  losePower(names: readonly string[], kind?: LossKind): Work<readonly string[]>;
  /**
   * Sends SIGTERM to a member that is not down. Returns undefined if it had to be killed after that time.
   *
   * @param missed only the simulator gets it, and calls it before that kill
   */
  shutDown(name: string, withinMs: number, missed?: OnMissedLimit): Work<End | undefined>;
  /** The signal that `shutDown` sends, if it can be another one. */
  stopSignalOf?(name: string): string;
  /** Starts members that are down. Returns a remark on each one that needed more than a start. */
  start(names: readonly string[], how: { readonly isHealing: boolean }): Work<readonly string[]>;
  /** Returns false if it is down or paused already. */
  pause(name: string): boolean;
  /** Returns false unless it was paused. */
  resume(name: string): boolean;
  /** Returns the members that still answer, although a fault has stopped them. Absent: a signal always has its effect. */
  stillAnswering?(names: readonly string[]): Work<readonly string[]>;

  cut(links: readonly Link[]): Work;
  clog(name: string): Work;
  slowLinks(names: readonly string[], fault: FaultOf<"slowLinks">): Work;
  /** Returns the part of the parameters that these links support, as a phrase. */
  setLinks(parameters: LinkParameters): Work<string>;
  /** Repairs the links among these members. */
  healLinks(among: readonly string[]): Work;

  slowDisk(name: string, fault: FaultOf<"slowDisk" | "slowFile">): Work;
  failDisk(name: string, fault: FaultOf<"failSync" | "failFile" | "failRead">): Work;
  /** Returns how, as a phrase. */
  fillDisk(name: string): Work<string>;
  freeDisk(name: string): Work;
  /** The disk has space, and works at full speed without errors. */
  repairDisk(name: string): Work;
  /** Kills the member, and lets `damage` work on its files. The changes are durable. */
  damageFiles(name: string, damage: (files: DataFiles, random: Random) => FaultResult): Work<FaultResult>;

  jumpClock(name: string, byMs: number): void;
  driftClock(name: string, ppm: number): void;
  /** Ends the drift of its clock, and the stalls of its goroutines. */
  restorePace(name: string): void;

  /** Calls `begin` at the interrupt's moment, unless the world reports such moments through `Faults.notice`. */
  watch(interrupt: Interrupt, begin: (occasion: Occasion) => void): Work;
  /** Ends all waits for a moment, lets held calls go on, and waits for the faults that those have begun. */
  endWaits(): Work;

  /** Records the faults that still wait for their first effect. The plan is over. */
  recordIdleFaults?(): void;

  /** Absent: the faults that need the server's API are skipped. */
  readonly operator: Operator | undefined;
  readonly operations: Operations | undefined;
  /** The faults that only one world has. */
  readonly own: OwnFaults;
}

/** The steps of each fault and repair on a cluster that must survive the run. None of them throws for a failed node. */
export interface FaultCycle {
  /** Checks the untouched nodes. Returns why the fault must be skipped, if it must. */
  prepare(fault: Fault): Work<string | undefined>;
  /** Makes the collected changes, and looks for their effect. @param decided the result if all goes well */
  carryOut(fault: Fault, decided: FaultResult): Work<FaultResult>;
  /** Waits until the repaired nodes serve. The result is in the history by then. */
  settle(): Work;
  /** Aborted: the fault phase must end now. */
  readonly halt: Signal;
  /** From 1 on. It multiplies the pauses between the drill's own calls, which could otherwise overload a slow cluster. */
  readonly slowness: number;
  /** Whether the node has not returned. The world reports that, and the final reads leave the node out. */
  isAway(name: string): boolean;
  /** Takes the place of the plan's faults: an operator's own command, and the wait for the nodes after it. */
  readonly procedure?: (record: (step: string) => void) => Work;
}

/** Makes the faults that need etcd's API. */
export interface Operator {
  /** False: membership changes wait only for each other, because one may need a repair that follows it in the plan. */
  readonly delaysFaults: boolean;
  /** A change does not even wait for earlier changes. Only a world that waits for no fault can have this. */
  readonly overlapsChanges?: true;
  change(change: MemberChange, leader: string | undefined): Work<FaultResult>;
  /** Starts a new member again that has tried to join too early. Returns false if that has happened too often. */
  repeatJoin(name: string): boolean;
  /** Disarms the alarms of a full disk for some seconds. */
  disarm(how: { readonly isHealing: boolean }): void;
  /** Ends when the member has finished, so that the next fault of the plan follows directly. */
  defragment(name: string): Work<FaultResult>;
  enableDowngrade(leader: string, version: string): Work<FaultResult>;
  changeRelease(name: string, version: string): Work<FaultResult>;
}

/** The operations that a store file defines. Each method has its own time limit. */
export interface Operations {
  /** The member runs. */
  run(operation: string, name: string): Work<FaultResult>;
  /** All members have been started, and no operation is in progress. */
  afterHealing(onFailure: (name: string, result: FaultResult) => void): Work;
}

/** A fault without a result records its results itself. */
export interface OwnFaults {
  delayLink?(link: Link, delayMs: number): void;
  lagConnections?(name: string, percent: number): void;
  hitConnection?(link: Link, fault: FaultOf<"dropReply" | "delayRequest">): void;
  /** @param report as for `hitMessages` */
  breakConnection?(fault: FaultOf<"breakConnection">, report: (result: FaultResult) => void): Work;
  /** @param report gets the result when the fault has hit a message, or has ended without one */
  hitMessages?(fault: MessageFault, report: (result: FaultResult) => void): void;
  stall?(name: string, fault: FaultOf<"stall">): void;
  failpoint?(name: string, fault: FaultOf<"failpoint">): Work<FaultResult | undefined>;
  lateFileCalls?(name: string, fault: FaultOf<"lateFileCalls">): void;
  silenceConnections?(name: string, fault: FaultOf<"silenceConnections">): Work<FaultResult>;
  copyDisk?(name: string, fault: FaultOf<"copyDisk">): Work<FaultResult>;
  restoreDisk?(fault: FaultOf<"restoreDisk" | "rollBackDisk">): Work<FaultResult>;
  wipeDisk?(name: string): Work<FaultResult>;
  damageLog?(name: string): Work<FaultResult>;
  damageRecord?(name: string): Work<FaultResult>;
  flipValue?(name: string): Work<FaultResult>;
}

/*
 * What a thread or a process had met when it reported an error. The simulator supplies its failed calls, and each world
 * supplies the periods of the faults. An age is the time before the error, and is infinite for what has never happened.
 */

import { type Fault, harmOfFault, isRepair } from "../../plan/faults/faults.ts";
import { ActiveFaults, type FaultPeriod } from "../../verdict/fault-periods.ts";

/** A request that has got no answer. */
export interface WaitAges {
  readonly ageMs: number;
  /** A call has waited for this socket until its time limit. */
  readonly hasExpired: boolean;
}

/** The calls of one thread, or of a group of threads. */
export interface CallAges {
  readonly usesSockets: boolean;
  /** It has used a connection that its own node has opened. */
  readonly isCaller: boolean;
  /** A call on a socket has failed, or a peer has closed the connection instead of answering. */
  readonly failureAgeMs: number;
  /** It has waited for a peer in vain. 0: it still waits. */
  readonly silenceAgeMs: number;
  /** Of those waits, the one that began last. */
  readonly wait?: WaitAges | undefined;
  /** It has received bytes from a socket. */
  readonly answerAgeMs: number;
  /** A read has met the end of a connection. */
  readonly socketEndAgeMs: number;
  readonly pipeEndAgeMs: number;
  /** A read has met the end of a file on the simulated disk. */
  readonly fileEndAgeMs: number;
}

/** The calls that can explain one error. */
export interface Calls {
  /** Of the thread that has written the error, or of the process that has ended. */
  readonly own: CallAges;
  /** Of its command with all descendants. One thread can pass its error on to another. */
  readonly family: CallAges;
}

/** A fault of the run, as its log has recorded it. */
export interface MadeFault {
  readonly fault: Fault;
  readonly result: { readonly members: readonly string[]; readonly skipped?: boolean | undefined };
  readonly beganMs: number;
  readonly atMs: number;
}

/** What a world knows about the moment at which a node reports something. */
export interface Circumstances {
  /** The time of the history. */
  readonly atMs?: number | undefined;
  /** A drill knows only the period in which a line was written. Absent: `atMs`, or else the whole run. */
  readonly during?: Pick<FaultPeriod, "fromMs" | "toMs"> | undefined;
  /** A call to the disk has failed in this run. */
  readonly hasDiskFailed?: boolean | undefined;
  /** The age of the last such call. Only the simulator has this field and the next. */
  readonly diskErrorAgeMs?: number | undefined;
  readonly calls?: Calls | undefined;
}

/** All that can excuse one error. A fault in progress has the age 0. */
export interface Evidence extends Pick<Circumstances, "calls"> {
  /** Of the last fault or restart at any node. */
  readonly faultAgeMs: number;
  /** Of the last failed call to the disk, or of the fault that has made calls fail. */
  readonly diskAgeMs: number;
}

/** @param circumstances without `node`, the disks of all nodes count */
export function evidenceOf(circumstances: Circumstances & { node?: string }, outcomes: readonly MadeFault[]): Evidence {
  const { node, atMs, hasDiskFailed, diskErrorAgeMs = Infinity, calls } = circumstances;
  const { fromMs, toMs } = circumstances.during ?? { fromMs: atMs ?? 0, toMs: atMs ?? Infinity };
  const ageOf = (periods: readonly FaultPeriod[]): number =>
    periods.reduce((ageMs, period) => Math.min(ageMs, Math.max(0, fromMs - period.toMs)), Infinity);
  const begun = periodsOf(outcomes).filter((period) => period.fromMs <= toMs);
  const own = begun.filter(({ members }) => node === undefined || members.includes(node));
  const ofDisk = own.filter(({ name }) => harmOfFault(name)?.disk === "errors");
  const diskAgeMs = hasDiskFailed ? Math.min(diskErrorAgeMs, ageOf(ofDisk)) : Infinity;
  // A paused thread cannot report its error, so that time does not count.
  const pausedMs = own
    .filter(({ name }) => harmOfFault(name)?.node === "paused" || harmOfFault(name)?.node === "stalled")
    .reduce((sum, it) => sum + Math.max(0, Math.min(it.toMs, fromMs) - Math.max(it.fromMs, fromMs - diskAgeMs)), 0);
  return { calls, faultAgeMs: ageOf(begun), diskAgeMs: Math.max(0, diskAgeMs - pausedMs) };
}

/** When the last fault has ended. A supervisor's restart is no fault. Infinite while a fault is in progress. */
export const calmSinceMs = (outcomes: readonly MadeFault[]): number =>
  periodsOf(outcomes).reduce((ms, { name, toMs }) => (name === "restart" ? ms : Math.max(ms, toMs)), -Infinity);

/** A fault lasts while it is being made, and then until its repair. A restart also follows an end without a fault. */
export function periodsOf(outcomes: readonly MadeFault[]): FaultPeriod[] {
  const active = new ActiveFaults();
  const makings: FaultPeriod[] = [];
  for (const { fault, result, beganMs, atMs } of outcomes) {
    const named = { name: fault.fault, members: result.members };
    if (result.skipped === true || (named.name === "restart" && named.members.length === 0)) continue;
    active.note(named, atMs);
    const toMs = fault.fault === "stall" ? atMs + fault.forMs + fault.byMs : atMs;
    if (!isRepair(fault) || named.name === "restart") makings.push({ ...named, fromMs: beganMs, toMs });
  }
  return [...makings, ...active.periodsUntil(Infinity)];
}

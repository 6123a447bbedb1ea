/*
 * Finds the faults of a finished run that were made, but tested nothing: no call met the broken disk, the cut stopped
 * no data, or the clients got their answers although no member ran. It reads the history and a few signs of the world.
 */
import { unreachable } from "../../../core/index.ts";
import type { DiskUse } from "../../disk/disk-use.ts";
import type { CallEvent, FaultEvent, HistoryEvent, ReturnEvent } from "../../history/history.ts";
import { answerWrote } from "../../history/operations.ts";
import { type Fault, type FaultName, faultsWith, faultTable, isRepair } from "../../plan/faults/faults.ts";

/** What a world has seen of the members up to some moment. */
export interface Signs {
  readonly disks: ReadonlyMap<string, DiskUse>;
  /** It grows whenever a cut stops data. */
  readonly stoppedData: number;
}

/** A fault or a repair that was made. */
export interface MadeFault {
  readonly fault: Fault;
  readonly members: readonly string[];
  /** When the world began to make it, and when it had finished. */
  readonly beganMs: number;
  readonly atMs: number;
  /** Taken at the moment that `signsAreTaken` names. */
  readonly signs?: Signs | undefined;
  /** The world cannot see its effect, so the clients must show one. */
  readonly isUnproven?: boolean | undefined;
}

export interface ObservedRun {
  readonly history: readonly HistoryEvent[];
  /** At the end. Absent: the members are elsewhere, where a supervisor may also start them again. */
  readonly signs: Signs | undefined;
  /** The run checks that acknowledged writes survive. */
  readonly isDurable: boolean;
}

export interface Lack {
  readonly reason: string;
  /** Only the loss of data had no effect. The kill had one, and it is all that the run is about. */
  readonly isOnlyOfPowerLoss?: boolean;
  /** The set-up is wrong, so that no run can test this fault. */
  readonly isIgnored?: boolean;
}

const cuts = faultsWith(({ effect }) => effect === "cut" || effect === "lag");
const heals: readonly FaultName[] = ["healAll", "healCore"];
const repairsWithSigns: readonly FaultName[] = [...heals, "mendDisk", "healNetwork"];
const stops = faultsWith(({ effect }) => effect === "stop");
const starts = faultsWith((traits) => traits.starts);

export const losesPower = (fault: Fault): boolean => "powerLoss" in fault && fault.powerLoss;

/** Whether a world takes its signs before it makes this fault, afterwards, or not at all. */
export function signsAreTaken(fault: Fault): "before" | "after" | undefined {
  if (cuts.includes(fault.fault) || faultTable[fault.fault].repair === "mendDisk") return "before";
  return losesPower(fault) || repairsWithSigns.includes(fault.fault) ? "after" : undefined;
}

/** @param made in the order in which they were finished */
export function faultsWithoutEffect(made: readonly MadeFault[], run: ObservedRun): ReadonlyMap<MadeFault, Lack> {
  const calls = answeredCallsOf(run.history);
  const writes = calls.filter(({ returned }) => returned.outcome === "ok" && answerWrote(returned.answer) === true);
  const lacks = new Map<MadeFault, Lack>();
  for (const [position, one] of made.entries()) {
    const needsRepair = one.isUnproven || (one.signs !== undefined && !losesPower(one.fault) && !isRepair(one.fault));
    const repair = needsRepair ? made.find((later, at) => at > position && repairs(later, one)) : undefined;
    const lack = one.isUnproven
      ? unnoticed(one, repair, { calls, history: run.history })
      : losesPower(one.fault)
        ? unusedDisks(one, run, writes.length > 0)
        : unmet(one, repair?.signs ?? run.signs);
    if (lack !== undefined) lacks.set(one, lack);
  }
  const outages = run.signs === undefined ? [] : outagesOf(made, run.history);
  for (const outage of outages) {
    const lack = ignoredOutage(outage, writes);
    if (lack !== undefined) for (const one of outage.faults) lacks.set(one, lack);
  }
  return lacks;
}

/**
 * For a world without signs: withdraws the pauses that end in the millisecond in which they begin. The world appends these
 * events to the history.
 */
export function withdrawalsOfVoidFaults(history: readonly HistoryEvent[]): FaultEvent[] {
  const made = history.filter((event) => event.type === "fault").filter(({ result }) => result === "done");
  const endMs = history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
  return made.flatMap(({ fault, atMs, members: hit = [] }, position): FaultEvent[] => {
    const resumes = (later: FaultEvent): boolean =>
      later.atMs === atMs && later.fault === "resume" && hit.every((member) => later.members?.includes(member));
    if (fault !== "pause" || !made.slice(position + 1).some(resumes)) return [];
    const detail = "it ended as soon as it began";
    return [{ type: "fault", atMs: endMs, fault, members: hit, result: "skipped", detail, withdraws: { fault, atMs } }];
  });
}

function repairs(later: MadeFault, { fault, members }: MadeFault): boolean {
  const { repair } = faultTable[fault.fault];
  const isAtMember = later.members.some((member) => members.includes(member));
  if (later.fault.fault === "healCore") return repair === "mendDisk" && isAtMember;
  return later.fault.fault === "healAll" || (later.fault.fault === repair && (repair === "healNetwork" || isAtMember));
}

/** A cut or a disk fault that nothing has met between these signs. */
function unmet({ fault, members, signs: before }: MadeFault, after: Signs | undefined): Lack | undefined {
  if (before === undefined || after === undefined) return undefined;
  const unless = (reason: string, ...uses: readonly (keyof DiskUse)[]): Lack | undefined => {
    const timeOf = ({ disks }: Signs, member: string, use: keyof DiskUse): number => disks.get(member)?.[use] ?? -1;
    const isMet = members.some((member) =>
      uses.some((use) => timeOf(after, member, use) > timeOf(before, member, use)),
    );
    return isMet ? undefined : { reason };
  };
  const { effect } = faultTable[fault.fault].traits;
  switch (effect) {
    case "cut":
      return after.stoppedData > before.stoppedData ? undefined : { reason: "no data was sent over the cut links" };
    case "lag":
      return after.stoppedData > before.stoppedData
        ? undefined
        : { reason: "no data was sent over a lagging connection" };
    case "slowCall":
      return "byMs" in fault && fault.byMs === 0
        ? undefined
        : unless("the member made no such call while its disk was slow", "delayedAtMs");
    case "failedCall":
      return unless("the member made no such call while its disk was failing", "failedAtMs");
    case "write":
      // A member that writes into space which it has reserved has survived the full disk.
      return unless("the member wrote nothing while its disk was full", "failedAtMs", "changedAtMs");
    case "made":
    case "stop":
      return undefined;
    default:
      return unreachable(effect);
  }
}

function unusedDisks({ members, signs }: MadeFault, run: ObservedRun, hasWrites: boolean): Lack | undefined {
  const isUsed = (at: Signs, names: Iterable<string>): boolean =>
    [...names].some((name) => at.disks.get(name)?.changedAtMs !== undefined);
  if (signs === undefined || run.signs === undefined || isUsed(signs, members)) return undefined;
  if (!run.isDurable || !hasWrites || isUsed(run.signs, run.signs.disks.keys())) {
    return { reason: "the member had written nothing to its directory, so it lost nothing", isOnlyOfPowerLoss: true };
  }
  const remedy = "make it the data directory of the server";
  return { reason: `writes were acknowledged, but no member wrote to its directory; ${remedy}`, isIgnored: true };
}

interface AnsweredCall {
  readonly call: CallEvent;
  readonly returned: ReturnEvent;
}

function answeredCallsOf(history: readonly HistoryEvent[]): AnsweredCall[] {
  const calls = new Map(history.flatMap((event) => (event.type === "call" ? [[event.id, event] as const] : [])));
  return history.flatMap((returned) => {
    const call = returned.type === "return" ? calls.get(returned.id) : undefined;
    return call === undefined || returned.type !== "return" ? [] : [{ call, returned }];
  });
}

/** A time in which no member ran. */
interface Outage {
  readonly faults: readonly MadeFault[];
  readonly fromMs: number;
  readonly untilMs: number;
}

function outagesOf(made: readonly MadeFault[], history: readonly HistoryEvent[]): Outage[] {
  const [meta] = history;
  const stopped = new Map<string, MadeFault>();
  const outages: Outage[] = [];
  for (const [position, one] of made.entries()) {
    if (starts.includes(one.fault.fault)) for (const member of one.members) stopped.delete(member);
    if (!stops.includes(one.fault.fault)) continue;
    // The repair of a fault at a moment can start the member while the world still probes the effect of this one.
    const overtaking = made
      .slice(0, position)
      .filter(({ fault, atMs }) => starts.includes(fault.fault) && atMs > one.beganMs);
    for (const member of one.members) {
      if (overtaking.some(({ members }) => members.includes(member))) stopped.delete(member);
      else stopped.set(member, one);
    }
    if (meta?.type !== "meta" || !meta.members.every((member) => stopped.has(member))) continue;
    // Faults at a moment are made beside those of the plan, so the first to begin need not be the first to finish.
    const later = made.slice(position + 1).filter(({ fault }) => starts.includes(fault.fault));
    // A run that was interrupted may lack the repair that was in progress.
    const untilMs = later.length === 0 ? one.atMs : Math.min(...later.map(({ beganMs }) => beganMs));
    const fromMs = Math.max(...[...stopped].map(([member, by]) => stoppedMsOf(member, by, history)));
    outages.push({ faults: [...new Set(stopped.values())], fromMs, untilMs });
  }
  return outages;
}

/**
 * A kill is recorded some milliseconds after the end of its process. A client that swallows errors may acknowledge only
 * one write, in that time, because it cannot connect afterwards. After SIGTERM, a server can outlive its start script.
 */
function stoppedMsOf(member: string, { fault, beganMs, atMs }: MadeFault, history: readonly HistoryEvent[]): number {
  if (faultTable[fault.fault].traits.kind !== "kill") return atMs;
  const ends = history.flatMap((it) => (it.type === "life" && it.event === "ended" && it.member === member ? it : []));
  return ends.findLast((end) => end.atMs >= beganMs && end.atMs <= atMs)?.atMs ?? atMs;
}

/** SIGSTOP takes a moment to reach all threads, and longer while one of them waits for the disk. */
const pauseTakesMs = 100;

/**
 * A write that begins and is acknowledged within an outage has reached no member. A client that turns to other members
 * or waits for the restart cannot cause that. A read proves nothing, because a client may cache it.
 */
function ignoredOutage({ faults, fromMs, untilMs }: Outage, writes: readonly AnsweredCall[]): Lack | undefined {
  const hasPause = faults.some(({ fault }) => fault.fault === "pause");
  const certainMs = hasPause ? fromMs + Math.max(pauseTakesMs, (untilMs - fromMs) / 2) : fromMs;
  if (!writes.some(({ call, returned }) => call.atMs > certainMs && returned.atMs < untilMs)) return undefined;
  const remedy = "the client must wait for the server's answer, and use only the servers that the drill starts";
  return { reason: `writes were acknowledged while no member ran; ${remedy}`, isIgnored: true };
}

/** Much longer than a healthy cluster needs for a call. */
const slowCallMs = 500;

/** A client notices a fault by a slow call or by a new error, and the probes of roles by a change. */
function unnoticed(
  { beganMs }: MadeFault,
  repair: MadeFault | undefined,
  { calls, history }: { readonly calls: readonly AnsweredCall[]; readonly history: readonly HistoryEvent[] },
): Lack | undefined {
  const untilMs = repair?.atMs ?? Number.POSITIVE_INFINITY;
  const errorOf = ({ returned }: AnsweredCall): string => (returned.outcome === "ok" ? "" : returned.error);
  const usual = new Set(["", ...calls.filter(({ returned }) => returned.atMs < beganMs).map(errorOf)]);
  const isNoticed =
    history.some((event) => event.type === "role" && event.atMs > beganMs && event.atMs <= untilMs) ||
    calls
      .filter(({ call, returned }) => returned.atMs >= beganMs && call.atMs <= untilMs)
      .some(
        (it) =>
          it.returned.outcome === "unknown" || it.returned.atMs - it.call.atMs > slowCallMs || !usual.has(errorOf(it)),
      );
  return isNoticed
    ? undefined
    : { reason: "no client and no probe noticed it; check the command, or let it last longer" };
}

/*
 * Measures what each fault of a drill has meant for the clients.
 *
 * A fault's window lasts from the beginning of its command until the first fault after its repair. So it includes an
 * election that the returning node causes. Faults that overlap share their gaps and their failed calls.
 */

import { refusals } from "../../../core/index.ts";
import { isLeaderless } from "../../history/beliefs.ts";
import { isUnimplemented } from "../../history/call-errors.ts";
import type { FaultImpact, Wait } from "../../history/fault-impact.ts";
import type { FaultEvent, HistoryEvent, RoleEvent } from "../../history/history.ts";
import { madeFaults } from "../../history/made-faults.ts";
import { outageEventOf } from "../../history/procedure.ts";
import { isRepair } from "../../plan/faults/faults.ts";
import { asOutage, faultPeriodsOf } from "../../verdict/fault-periods.ts";
import { countsAsFault } from "../../verdict/fault-tally.ts";
import type { Outcome } from "../faults/fault-effect.ts";
import {
  type Attempt,
  attemptsIn,
  callsIn,
  lastMsOf,
  lengthMsOf,
  longestGap,
  precisionMs,
  type WriteGap,
  writeGapsOf,
} from "./attempts.ts";

/** The outage that a fault has caused at one node. */
export interface ObservedFault {
  /** When its command began. */
  readonly commandMs: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** False: `toMs` is only the end of the observation. */
  readonly hasEnded: boolean;
}

/** A time in which a node did not serve, during an operator's own command. */
export interface ObservedOutage extends Omit<ObservedFault, "commandMs"> {
  readonly node: string;
}

export interface MeasuredRun {
  readonly history: readonly HistoryEvent[];
  /** The fault log. The history has only the end of each fault's command, which can take seconds. */
  readonly outcomes: readonly Pick<Outcome, "fault" | "beganMs" | "atMs">[];
  readonly probes: readonly Attempt[];
  readonly observed?: readonly ObservedFault[];
  readonly outages?: readonly ObservedOutage[];
}

export interface MeasuredFault {
  readonly impact: FaultImpact;
  readonly gaps: readonly WriteGap[];
}

export interface Measurement {
  readonly faults: readonly MeasuredFault[];
  /** Those of the whole run. */
  readonly gaps: readonly WriteGap[];
  /** Of the whole run. Undefined if no write was tried. */
  readonly longestGap: WriteGap | undefined;
}

interface Window {
  readonly event: FaultEvent;
  readonly fromMs: number;
  readonly toMs: number;
  /** When its repair began. Infinite if the run ended first; undefined if such a fault has none. */
  readonly repairMs: number | undefined;
  /** When the first fault after its repair began at one of its nodes. */
  readonly hitAgainMs: number;
  /** For a window without a fault of the drill. */
  readonly outage?: ObservedOutage;
}

/** A fault also hits the calls that began this shortly before it. */
const inFlightMs = 250;
/** A leader that stops in order hands its leadership over so shortly before its outage. */
const handOverMs = 1_000;

/** The load provokes these refusals on purpose. */
const usualErrors: readonly string[] = Object.values(refusals).flatMap(({ code, text }) =>
  ["INVALID_ARGUMENT", "NOT_FOUND", "OUT_OF_RANGE", "FAILED_PRECONDITION", "PERMISSION_DENIED"].includes(code)
    ? text
    : [],
);

export function measureFaults(run: MeasuredRun): Measurement {
  const { history } = run;
  const attempts = [...attemptsIn(history), ...run.probes];
  const finalMs = history.filter((it) => it.type === "phase").find(({ phase }) => phase === "final")?.atMs;
  // The last write of a complete run may fail, for example at a crashed node. That is no outage.
  const allGaps = writeGapsOf(attempts).filter(
    (gap) => gap.end !== "never" || finalMs === undefined || gap.provenMs > precisionMs,
  );
  const roles = history.filter((event) => event.type === "role").filter(({ role }) => role !== "unreachable");
  const failuresMs = callsIn(history).flatMap(([call, returned]) =>
    returned === undefined ||
    returned.outcome === "ok" ||
    usualErrors.includes(returned.error) ||
    isUnimplemented(returned.error)
      ? []
      : Math.min(returned.atMs, call.atMs + inFlightMs),
  );
  const windows = [...windowsOf(run, finalMs ?? Infinity), ...windowsOfOutages(run.outages ?? [])];
  const faults = windows.map((window): MeasuredFault => {
    const { event, fromMs, toMs } = window;
    const gaps = allGaps.filter((gap) => gap.toMs > fromMs && Math.min(gap.toMs, gap.firstTryMs + inFlightMs) <= toMs);
    const observed = { ...window, toMs: Math.min(toMs, lastMsOf(history)) };
    const outage = window.outage ?? outageOf(window, run.observed ?? []);
    const onsetMs = outage?.fromMs ?? onsetMsOf(window, gaps, attempts);
    const hasEndedEarly = outage?.hasEnded === true && outage.toMs < (window.repairMs ?? 0);
    const impact: FaultImpact = {
      ...{ atMs: event.atMs, onsetMs, fault: event.powerLoss ? "powerLoss" : event.fault, nodes: event.members },
      ...(outage && { lasted: waitOf(outage.toMs - onsetMs, outage.hasEnded ? undefined : "atLeast") }),
      newLeader: untilNewLeader(observed, roles, onsetMs),
      ...(isLeaderless(history) && { isLeaderless: true }),
      writeGap: untilWrite(window, gaps),
      served: hasEndedEarly ? "none" : untilServed(window, attempts),
      failedCalls: failuresMs.filter((atMs) => atMs >= fromMs && atMs < toMs).length,
    };
    return { impact, gaps };
  });
  return { faults, gaps: allGaps, longestGap: longestGap(allGaps) };
}

/** The restarts by which a check tests the nodes after the load have no window. */
function windowsOf({ history, outcomes }: MeasuredRun, finalMs: number): Window[] {
  const made = madeFaults(history);
  const periods = faultPeriodsOf(made.map(asOutage));
  const beganMsOf = (atMs: number): number => outcomes.find((it) => it.atMs === atMs)?.beganMs ?? atMs;
  const faults = made
    .filter(({ fault, atMs, isPause }) => (isPause || countsAsFault(fault, false)) && beganMsOf(atMs) < finalMs)
    .filter(
      ({ fault, atMs }) => !outcomes.some((it) => it.atMs === atMs && it.fault.fault === fault && isRepair(it.fault)),
    )
    .map((event) => ({ event, fromMs: beganMsOf(event.atMs) }));
  return faults.map(({ event, fromMs }) => {
    const repairedMs = periods.find((period) => period.fromMs === event.atMs)?.toMs;
    const later = faults.filter((next) => next.event !== event && next.fromMs >= (repairedMs ?? event.atMs));
    const again = later.find((next) => next.event.members.some((node) => event.members.includes(node)));
    return {
      ...{ event, fromMs, toMs: later[0]?.fromMs ?? Infinity, hitAgainMs: again?.fromMs ?? Infinity },
      repairMs: repairedMs === undefined ? undefined : beganMsOf(repairedMs),
    };
  });
}

/** The drill sees no repair of such an outage. Its window lasts until the next outage that begins after its end. */
function windowsOfOutages(outages: readonly ObservedOutage[]): Window[] {
  const sorted = outages.toSorted((a, b) => a.fromMs - b.fromMs);
  const beginMsOf = ({ fromMs }: ObservedOutage): number =>
    Math.max(fromMs - handOverMs, ...sorted.flatMap((it) => (it.fromMs < fromMs ? Math.min(it.toMs, fromMs) : [])));
  return sorted.map((outage) => {
    const next = sorted.find(({ fromMs }) => fromMs > outage.toMs);
    return {
      event: outageEventOf([outage.node], outage.fromMs),
      fromMs: beginMsOf(outage),
      toMs: next === undefined ? Infinity : beginMsOf(next),
      repairMs: undefined,
      hitAgainMs: Infinity,
      outage,
    };
  });
}

/** Joins the outages of all nodes of the fault. */
function outageOf(
  { event, fromMs }: Window,
  observed: readonly ObservedFault[],
): Omit<ObservedFault, "commandMs"> | undefined {
  const own = observed.filter(({ commandMs }) => commandMs >= fromMs && commandMs <= event.atMs);
  if (own.length === 0) return undefined;
  return {
    fromMs: Math.min(...own.map((it) => it.fromMs)),
    toMs: Math.max(...own.map((it) => it.toMs)),
    hasEnded: own.every((it) => it.hasEnded),
  };
}

/** Estimates when the fault's command took effect: when the writes stopped, or else when its nodes last served. */
function onsetMsOf({ event, fromMs }: Window, gaps: readonly WriteGap[], attempts: readonly Attempt[]): number {
  const gap = longestGap(gaps.filter((it) => it.fromMs <= event.atMs));
  if (gap !== undefined && lengthMsOf(gap) > 2 * inFlightMs) return Math.max(fromMs, gap.fromMs);
  return attempts
    .filter(({ isOk, node, endedMs }) => isOk && endedMs <= event.atMs && event.members.includes(node))
    .reduce((latestMs, { endedMs }) => Math.max(latestMs, endedMs), fromMs);
}

const waitOf = (ms: number, bound?: "atLeast" | "atMost"): Wait => ({
  ms: Math.max(0, Math.round(ms)),
  ...(bound && { bound }),
});

function untilNewLeader(
  { event, fromMs, toMs, repairMs = toMs }: Window,
  roles: readonly RoleEvent[],
  onsetMs: number,
): Wait {
  const claims = roles.filter(({ role }) => role === "leader");
  if (!claims.some(({ atMs }) => atMs < fromMs)) return "unknown";
  const old = leaderAt(fromMs, roles);
  // The nodes of a store file have no terms.
  const isNew = ({ member, term }: RoleEvent): boolean =>
    old === undefined || term > old.term || (term === old.term && member !== old.member);
  const next = claims.find((claim) => claim.atMs >= fromMs && claim.atMs <= toMs && isNew(claim));
  // An election that begins after the repair of another node is no failover.
  const isSpared = old !== undefined && event.members.length > 0 && !event.members.includes(old.member);
  const atRepair = leaderAt(Math.min(repairMs, toMs), roles);
  if (isSpared && atRepair !== undefined && !isNew(atRepair)) return "none";
  if (next !== undefined) return waitOf(next.atMs - onsetMs);
  return leaderAt(toMs, roles) === undefined ? waitOf(toMs - onsetMs, "atLeast") : "none";
}

/** A deposed leader may not know its successor yet, so the highest term counts, and then the newest claim. */
function leaderAt(timeMs: number, roles: readonly RoleEvent[]): RoleEvent | undefined {
  const last = new Map(roles.filter(({ atMs }) => atMs <= timeMs).map((event) => [event.member, event]));
  return [...last.values()]
    .filter(({ role }) => role === "leader")
    .sort((a, b) => b.term - a.term || b.atMs - a.atMs)[0];
}

function untilWrite({ event, repairMs = Infinity }: Window, gaps: readonly WriteGap[]): Wait {
  const gap = longestGap(gaps);
  // Writes that begin long after the fault do not show how long it has stopped the cluster.
  const untilMs = Math.min(event.atMs + precisionMs, repairMs + inFlightMs);
  const wasTried = gaps.some(({ fromMs, toMs }) => fromMs <= untilMs && toMs >= event.atMs);
  if (gap === undefined || (!wasTried && gap.provenMs < precisionMs)) return "unknown";
  if (!wasTried || gaps.some(({ end }) => end !== "write")) return waitOf(gap.provenMs, "atLeast");
  return waitOf(lengthMsOf(gap), gap.provenMs < lengthMsOf(gap) ? "atMost" : undefined);
}

function untilServed({ event, repairMs, hitAgainMs }: Window, attempts: readonly Attempt[]): Wait {
  if (repairMs === undefined || event.members.length === 0) return "none";
  const since = attempts.filter((it) => it.beganMs >= event.atMs && it.endedMs >= repairMs && it.endedMs < hitAgainMs);
  // Each node began to serve between its last failed attempt and its first success.
  const bounds = event.members.map((member) => {
    const own = since.filter(({ node }) => node === member);
    const highMs = own.reduce((firstMs, it) => (it.isOk ? Math.min(firstMs, it.endedMs) : firstMs), Infinity);
    const failed = own.filter(({ isOk, beganMs }) => !isOk && beganMs < highMs);
    const lowMs = failed.reduce((lastMs, { beganMs }) => Math.max(lastMs, beganMs), repairMs);
    // A node answers its waiting reads in any order.
    const hasWaited = own.some(
      (it) => it.isOk && it.beganMs - lowMs <= precisionMs && it.endedMs - highMs <= inFlightMs,
    );
    return { lowMs: hasWaited ? highMs : lowMs, highMs };
  });
  const [lowMs, highMs] = [Math.max(...bounds.map((it) => it.lowMs)), Math.max(...bounds.map((it) => it.highMs))];
  if (highMs < Infinity) return waitOf(highMs - repairMs, highMs - lowMs > precisionMs ? "atMost" : undefined);
  return lowMs > repairMs ? waitOf(lowMs - repairMs, "atLeast") : "unknown";
}

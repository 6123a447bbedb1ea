/*
 * The shapes of the fields that faults have. The types of faults follow from them.
 */
import { describeValue, listOf, name, objectOf, type Shape, type ValueOf, wholeNumber } from "../shape.ts";

/** At most one day; a longer run is a mistake. */
export const milliseconds = wholeNumber({ min: 0, max: 86_400_000 });
export const signedMs = wholeNumber({ min: -86_400_000_000, max: 86_400_000_000 });
export const driftPpm = wholeNumber({ min: -999_999, max: 1_000_000 });
const partsPerMillion = wholeNumber({ min: 0, max: 1_000_000 });

export const version: Shape<string> = (value, place) =>
  typeof value === "string" && /^[1-9]\d{0,3}(\.(0|[1-9]\d{0,3})){2}$/.test(value)
    ? undefined
    : { place, problem: `${describeValue(value)} is not a version`, remedy: 'write three numbers, such as "3.6.0"' };

export const linkParameters = objectOf({
  minDelayMs: milliseconds,
  maxDelayMs: milliseconds,
  lossPpm: partsPerMillion,
  duplicatePpm: partsPerMillion,
  /** Probability that a message is delayed by up to ten times maxDelayMs, so that later messages overtake it. */
  reorderPpm: partsPerMillion,
});
/** How a link carries messages. Delays are one-way; probabilities are in parts per million. */
export type LinkParameters = ValueOf<typeof linkParameters>;

/** The member that a fault affects: its name, or a role that is looked up when the fault occurs. */
export type FaultTarget = string | "leader" | "follower";

/**
 * The names that a field accepts. "member": a member of the plan. "joiner": one that joins later. "target": a member or
 * a role.
 */
export type AcceptedNames = "member" | "joiner" | "target" | "target or all" | "target or self";

/** A field of a fault. If it has `accepts`, the reader of plans checks each name in it against the plan's members. */
export type FaultField<Value = unknown> = Shape<Value> & { readonly accepts?: AcceptedNames };

/** A field with one name. */
export const naming = (accepts: AcceptedNames): FaultField<string> =>
  Object.assign((value: unknown, place: string) => name(value, place), { accepts });

/** A field with a list of such fields. */
export const several = <Value>(item: FaultField<Value>): FaultField<readonly Value[]> =>
  Object.assign(listOf(item), item);

/** The outputs of a member at which an `interrupt` can happen. Each text continues "A member …". */
export const criticalMoments = {
  recoveryAsked: "asks another member what it may have lost",
  voteRequested: "requests a vote",
  voteAnswered: "answers a vote request",
  leaderElected: "becomes leader",
  transferStarted: "tells its successor to campaign",
  appendSent: "sends entries to a follower",
  appendAccepted: "acknowledges entries",
  appendRejected: "rejects entries",
  logWritten: "writes to its log",
  segmentsChanged: "creates, truncates or removes a log segment",
  logCompacted: "compacts its log",
  backendSyncStarted: "starts a sync of its backend",
  writeForwarded: "forwards a write to the leader",
  readForwarded: "asks the leader for a read index",
  renewalForwarded: "forwards a lease renewal to the leader",
  replySent: "sends a successful reply",
  snapshotChunkSent: "sends a snapshot chunk",
  snapshotChunkReceived: "acknowledges a snapshot chunk",
  snapshotInstalled: "has installed a snapshot",
  membersChanged: "applies a membership change",
  alarmsChanged: "applies a change of alarms",
} as const;
export type CriticalMoment = keyof typeof criticalMoments;

export const interruptKinds = ["kill", "powerLoss", "pause", "isolate", "clogLinks", "slowDisk"] as const;

/*
 * The shapes of the fields that faults have. The types of faults follow from them.
 */
import {
  listOf,
  matching,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  type ValueOf,
  wholeNumber,
  withChoices,
} from "../../shape.ts";

/** At most one day; a longer run is a mistake. */
export const milliseconds = wholeNumber({ min: 0, max: 86_400_000 });
export const signedMs = wholeNumber({ min: -86_400_000_000, max: 86_400_000_000 });
export const driftPpm = wholeNumber({ min: -999_999, max: 1_000_000 });
const partsPerMillion = wholeNumber({ min: 0, max: 1_000_000 });

const versionPattern = /^[1-9]\d{0,3}(\.(0|[1-9]\d{0,3})){2}$/;
export const version = matching(versionPattern, 'three numbers, such as "3.6.0"', "is not a version");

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
export const roles: readonly string[] = ["leader", "follower"];
export const isRole = (target: FaultTarget): boolean => roles.includes(target);

/**
 * The names that a field accepts. "member": a member of the plan. "joiner": one that joins later. "target": a member or
 * a role. "end of a message": a member, "all" or "client".
 */
export type AcceptedNames =
  "member" | "member or all" | "joiner" | "target" | "target or all" | "target or self" | "end of a message";

/** A field of a fault. If it has `accepts`, the reader of plans checks each name in it against the plan's members. */
export type FaultField<Value = unknown> = Shape<Value> & { readonly accepts?: AcceptedNames };

/** A field with one name. */
export const naming = (accepts: AcceptedNames): FaultField<string> =>
  Object.assign((value: unknown, place: string) => name(value, place), { accepts });

/** A field with a list of such fields. */
export const several = <Value>(item: FaultField<Value>): FaultField<readonly Value[]> =>
  Object.assign(listOf(item), item.accepts === undefined ? {} : { accepts: item.accepts });

export const interruptKinds = [
  "kill",
  "powerLoss",
  "pause",
  "isolate",
  "clogLinks",
  "slowDisk",
  "powerLossOfAll",
  "terminate",
  "stallDisk",
  "failDisk",
  "defragment",
] as const;

/** The kinds of faults that a store can promise to survive. */
export const promisedFaults = [
  "kill",
  "powerLoss",
  "pause",
  "partition",
  "slowLinks",
  "slowDisk",
  "failingDisk",
  "clockJump",
] as const;
export type PromisedFault = (typeof promisedFaults)[number];

/** What can happen to the files of a store. */
export const damageKinds = ["flippedBit", "cutFile", "emptyDisk"] as const;
export type DamageKind = (typeof damageKinds)[number];

/** A member's write-ahead log, its database, and the snapshots and copies of that database. */
const fileKinds = ["log", "backend", "snapshot"] as const;
export type FileKind = (typeof fileKinds)[number];

/** Selects the calls of a member to its file system. */
export const fileCalls = {
  /** "sync" includes the syncs of directories. "any" also creates, resizes and removes files. */
  call: oneOfTexts(["write", "sync", "rename", "any"]),
  file: oneOfTexts([...fileKinds, "any"]),
};

/** 0: unlimited. A lower limit would hold one packet back for longer than a drill waits for progress. */
export const bytesPerSecond: Shape<number> = (value, place) =>
  value === 0 ? undefined : wholeNumber({ min: 10_000, max: 10_000_000_000 })(value, place);

/** Each function of a Go program has a number in each kind of goroutine: see `sim/machine/stalls.ts`. */
export const lastSite = 4_096 ** 2;
export const site = wholeNumber({ min: 1, max: lastSite });

export const failpointName = withChoices(
  ["*"],
  matching(/^[\w*]+$/, "its name; * stands for any text", "is not a failpoint"),
);

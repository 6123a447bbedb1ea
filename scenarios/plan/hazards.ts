/*
 * The legal behaviours of a real machine that a plan switches on for a simulated server. They are no faults: they
 * last for the whole run, and a correct server tolerates each. A plan without them keeps its earlier behaviour. A plan
 * also names its file system.
 */
import type { Random } from "../../core/index.ts";

/**
 * Which sync makes a created, renamed or removed name durable. "posix": only a sync of its directory. "ext4": each sync
 * that commits the journal, which all names share. Only fdatasync(2) after mere overwrites does not.
 * docs/limits.md#the-disk-model says what a rename means for the content of its file.
 */
export const fileSystemKinds = ["posix", "ext4"] as const;
export type FileSystemKind = (typeof fileSystemKinds)[number];

/**
 * What a power loss takes of the unsynced changes. Only the last three kinds use random numbers.
 *
 * - "all": everything.
 * - "data": all writes. The changes of names, and the sizes that a call has set, stay.
 * - "allButLast": the same, but the last write of each file stays. It shows a missing sync before a commit record.
 * - "tail": the changes of names after a random point, and the writes of each file after another.
 * - "pages": the changes of names after a random point, and any pages or sectors.
 * - "torn": the end of one write of each file, and all later writes, where the file system allows that. Only a plan chooses it.
 */
export const lossKinds = ["all", "data", "allButLast", "tail", "pages"] as const;
export type LossKind = (typeof lossKinds)[number] | "torn";

/** In the order in which plans list them. */
export const hazardNames = [
  "shortReads",
  "silentPowerLoss",
  "lateBytes",
  "tornAppends",
  "narrowSyncs",
  "hashedListings",
] as const;
export type Hazard = (typeof hazardNames)[number];

/** `percent` of the new plans have it. Not all do, because it can hide what a run without it would show. */
const hazards: { readonly [Name in Hazard]: { readonly text: string; readonly percent: number } } = {
  shortReads: { text: "TCP delivers some writes in two parts", percent: 50 },
  silentPowerLoss: { text: "a machine without power answers no packet", percent: 50 },
  // A follower that gets its missed entries late needs no snapshot.
  lateBytes: { text: "bytes that were sent during a partition arrive after it", percent: 33 },
  tornAppends: { text: "a full disk stores the part of a write that fits", percent: 50 },
  narrowSyncs: { text: "fdatasync after an overwrite makes no names durable", percent: 100 },
  hashedListings: { text: "a directory lists its names in no useful order", percent: 100 },
};

/** The hazards of a new plan. In a short search, only the run with each kind of fault is sure to restart after a full disk. */
export function someHazards(random: Random, features: readonly string[] = []): readonly Hazard[] {
  const needed = features.includes("rounds/eachFault") && "tornAppends";
  return hazardNames.filter((name) => name === needed || random.fork(name).below(100) < hazards[name].percent);
}

/**
 * Returns the hazards that shrinking could not remove. It tries that last, so a plan that still has every default hazard
 * counts as not shrunk, and the result is empty.
 */
export function neededHazardsOf({ hazards: own = [] }: { readonly hazards?: readonly Hazard[] }): readonly Hazard[] {
  return hazardNames.every((name) => hazards[name].percent < 100 || own.includes(name)) ? [] : own;
}

/** Describes the machines of a plan for a report. Undefined: they have no hazard, and the usual file system. */
export function machinesText(plan: {
  readonly hazards?: readonly Hazard[];
  readonly fileSystem?: FileSystemKind | undefined;
}): string | undefined {
  const texts = (plan.hazards ?? []).map((name) => hazards[name].text);
  if (plan.fileSystem === "posix") texts.push("only a sync of its directory makes a name durable");
  return texts.length === 0 ? undefined : texts.join("; ");
}

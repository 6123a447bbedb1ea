/*
 * What a drill must be able to do in order to make a fault. A drill refuses an ability to every target that this table
 * excludes, and tests on its machine whether the others have it.
 */

/**
 * The members on which a drill has an ability. "any": also etcd's. "any in netns": also etcd's, if each member has a
 * network and a disk of its own (`--network netns`). "own": only Faultline's. "none": only the simulator has it.
 */
export const drilledTargets = ["any", "any in netns", "own", "none"] as const;
export type DrilledTargets = (typeof drilledTargets)[number];

type AbilityRow = { readonly title: string } & (
  | { readonly on: "any" | "any in netns" }
  /** `because`: why the other targets lack it. */
  | { readonly on: "own" | "none"; readonly because: string }
);

const noFaultPoints = "only Faultline's own member has fault points in its disk code";
const onlySimulated = "only the simulator can make this fault";

const rows = {
  processes: { title: "kill, pause", on: "any" },
  cut: { title: "cut links", on: "any" },
  loss: { title: "lose packets", on: "any" },
  delay: { title: "delay", on: "any" },
  clog: { title: "clog", on: "any" },
  clockJump: {
    title: "clock jump",
    on: "own",
    because: "libfaketime has no effect on this program, which asks the kernel for the time directly",
  },
  clockDrift: {
    title: "clock drift",
    on: "own",
    because: "only Faultline's own member has a fault point for its clock",
  },
  powerLoss: {
    title: "power loss",
    on: "own",
    because:
      "only Faultline's own member records what it synced; after a kill, the page cache keeps all that others wrote",
  },
  oldDisk: { title: "old disk", on: "any" },
  fullDisk: { title: "full disk", on: "any in netns" },
  failingSync: { title: "failing sync", on: "own", because: noFaultPoints },
  slowSync: { title: "slow sync", on: "own", because: noFaultPoints },
  logDamage: {
    title: "log damage",
    on: "own",
    because: "the drill knows only the log format of Faultline's own member",
  },
  valueFlip: { title: "value flip", on: "own", because: "etcd locks its backend file while it runs" },
  manyChanges: { title: "joint change", on: "own", because: "etcd changes one member at a time" },
  events: { title: "interrupt", on: "none", because: onlySimulated },
  otherRelease: { title: "upgrade", on: "none", because: onlySimulated },
} as const satisfies { readonly [name: string]: AbilityRow };

export type Ability = keyof typeof rows;
export const abilities: { readonly [Name in Ability]: AbilityRow } = rows;
export const abilityNames = Object.keys(rows) as readonly Ability[];

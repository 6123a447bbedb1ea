/*
 * What a world must be able to do in order to make a fault. A drill refuses an ability to every target that this table
 * excludes, and tests on its machine whether the others have it.
 */

/**
 * The members on which a drill has an ability, if its machine allows it. "any": Faultline's and etcd's. "own": only
 * Faultline's. "etcd": only etcd's. "store": only those of a store file. "none": only the simulator has it.
 */
export type DrilledTargets = "any" | "own" | "etcd" | "store" | "none";

/**
 * The simulated worlds that have an ability. "core": Faultline's core. "programs": all simulated machines with programs.
 * "all": both. "special": neither. The profile of a target can add any ability.
 */
type SimulatedWorlds = "all" | "core" | "programs" | "special";

type AbilityRow = { readonly title: string; readonly sim: SimulatedWorlds } & (
  | { readonly on: "any" }
  /** `because`: why the other targets lack it. */
  | { readonly on: Exclude<DrilledTargets, "any">; readonly because: string }
);

const rows = {
  processes: { title: "kill, pause", sim: "all", on: "any" },
  cut: { title: "cut links", sim: "all", on: "any" },
  loss: { title: "lose packets", sim: "all", on: "any" },
  delay: { title: "delay", sim: "all", on: "any" },
  slowLinks: { title: "slow links", sim: "programs", on: "any" },
  clog: { title: "clog", sim: "all", on: "any" },
  silence: {
    title: "silence",
    sim: "special",
    on: "own",
    because: "etcd relies on the keep-alive packets of TCP, which a proxy answers",
  },
  clockJump: {
    title: "clock jump",
    sim: "all",
    on: "own",
    because: "libfaketime has no effect on this program, which asks the kernel for the time directly",
  },
  clockDrift: {
    title: "clock drift",
    sim: "all",
    on: "own",
    because: "only Faultline's own member has a fault point for its clock",
  },
  powerLoss: { title: "power loss", sim: "all", on: "any" },
  oldDisk: { title: "old disk", sim: "core", on: "any" },
  fullDisk: { title: "full disk", sim: "all", on: "any" },
  failingSync: { title: "failing sync", sim: "all", on: "any" },
  slowSync: { title: "slow sync", sim: "all", on: "any" },
  fileCalls: { title: "file calls", sim: "programs", on: "any" },
  logDamage: {
    title: "log damage",
    sim: "core",
    on: "own",
    because: "the drill knows only the log format of Faultline's own member",
  },
  valueFlip: { title: "value flip", sim: "core", on: "own", because: "etcd locks its backend file while it runs" },
  manyChanges: { title: "joint change", sim: "core", on: "own", because: "etcd changes one member at a time" },
  otherRelease: {
    title: "upgrade",
    sim: "all",
    on: "etcd",
    because: "Faultline's own member has no other release to change to",
  },
  failpoints: { title: "failpoints", sim: "special", on: "etcd", because: "only etcd can be built with failpoints" },
  diskDamage: {
    title: "disk damage",
    sim: "special",
    on: "store",
    because: "only a store file can promise to survive damaged files",
  },
  operations: { title: "operations", sim: "special", on: "store", because: "only a store file defines operations" },
  clients: {
    title: "drop clients",
    sim: "special",
    on: "store",
    because: "only the client of a store file can leave during a call",
  },
  innerMoments: {
    title: "at a message",
    sim: "core",
    on: "none",
    because: "only the simulator sees single messages; a drill interrupts at moments of the log and the disk",
  },
  oneWayDelay: {
    title: "one-way delay",
    sim: "programs",
    on: "none",
    because: "only the simulator of stores and stock etcd delays one direction or one connection",
  },
  connections: {
    title: "one connection",
    sim: "special",
    on: "none",
    because: "only the simulator hits a connection of a client, or one send of a folder's service",
  },
  breaks: {
    title: "break connections",
    sim: "special",
    on: "store",
    because: "only the nodes of a store file get a connection that breaks at a message",
  },
  messages: {
    title: "single messages",
    sim: "special",
    on: "none",
    because: "only the simulator of a store file with a core sees whole messages",
  },
  threadPool: {
    title: "late file calls",
    sim: "special",
    on: "none",
    because: "only the simulator of nodes with inProcess runs their thread pool",
  },
  reads: {
    title: "failed reads",
    sim: "special",
    on: "none",
    because: "only the simulator of a folder lets a read fail",
  },
  goroutines: {
    title: "goroutines",
    sim: "programs",
    on: "none",
    because:
      "only the simulator of stores and stock etcd schedules goroutines and threads, and can stop them at a log line",
  },
} as const satisfies { readonly [name: string]: AbilityRow };

/** Something that a drill needs from its machine and its target to make a fault. */
export type Ability = keyof typeof rows;
export const abilities: { readonly [Name in Ability]: AbilityRow } = rows;
export const abilityNames = Object.keys(rows) as readonly Ability[];

/** The abilities whose rows name these simulated worlds. */
export type AbilityWith<Worlds extends SimulatedWorlds> = {
  [Name in Ability]: (typeof rows)[Name]["sim"] extends Worlds ? Name : never;
}[Ability];

/** The abilities of one simulated world. */
export const simulatedAbilities = (world: "core" | "programs"): Ability[] =>
  abilityNames.filter((name) => rows[name].sim === "all" || rows[name].sim === world);

/** The abilities that a drill must test on its machine. A store file declares its own. */
export type DrilledAbility = {
  [Name in Ability]: (typeof rows)[Name]["on"] extends "none" | "store" ? never : Name;
}[Ability];

/*
 * What generators need to know about a world: how much work it affords, and what it can do. A new world describes itself
 * with a profile, and then gets plans from the same scenarios and the same search.
 */
import { type Ability, abilities, abilityNames, simulatedAbilities } from "./faults/abilities.ts";

/**
 * The kind of members: "sim" is the pure core in the simulator, "real" a program that takes etcd's flags. Scenario files
 * name it. Generators ask for a pace or an ability instead.
 */
export type World = "sim" | "real";

/** How much load and time a run in a world can afford. */
export interface Pace {
  /** Limits for each group of clients. */
  readonly clientsMax: number;
  readonly callsPerSecondMax: number;
  /** Limit for all groups together, during the faults of one run with three members. */
  readonly callsMax: number;
  /** Writes that measure progress after the faults. */
  readonly probesPerSecond: number;
  /** The share of combined runs that get exercises although their topic has none. Below 100, all exercises are small. */
  readonly exercisedPercent: number;
  /** A topic replaces larger values by small ones. */
  readonly valueBytesMax: number;
  /** False: transactions with dozens of compares or a hundred puts are too slow. */
  readonly hasWideTxns: boolean;
  /** Time limit of a call in the standard workload. */
  readonly timeoutMs: { readonly min: number; readonly max: number };
  /** Limit for the fault phase of a topic. */
  readonly topicMsMax: number;
  /** Limit for the time that a run adds, so that faults outlast its timers. */
  readonly waitsMsMax: number;
  /** A combined run multiplies its length by one of these. Large factors suit a world in which idle time is cheap. */
  readonly lengthFactors: readonly [number, ...number[]];
  /** The rounds in a run of a store. */
  readonly rounds: number;
  /** Time for watchers and followers to catch up before the final reads. */
  readonly settleMs: number;
  /** True: the plan decides how long messages and syncs take. False: the machine does. */
  readonly plansDelays: boolean;
  /** True: a process needs an unknown time to start, so a scenario may let its faults wait for that. */
  readonly awaitsRestarts: boolean;
  /** True: a member starts at once and meets every timer, so a fault can aim at a few milliseconds. */
  readonly hasExactTiming: boolean;
  /**
   * True: a campaign has thousands of runs. Each may be short, spend its time on a rare combination, and miss the
   * situations of its scenario.
   */
  readonly hasManyRuns: boolean;
  /** True: a search has only dozens of runs. A topic then takes its strongest form, and the exercises take turns. */
  readonly isThorough?: true;
}

/** What a world offers apart from faults. */
export const facilities = {
  flags: "its members take flags, and a setting without a flag has no effect",
  ownMember: "its members are Faultline's, which have further settings and survive the loss of their disks",
  allSettings: "a plan can give its members every setting of core, also those without a flag",
  users: "its clients can act as users",
  exercises: "it runs the exercises of a plan",
  contenders: "it runs the contenders of a plan",
  certificates: "its users present TLS certificates, so exercises can act as root beside them",
} as const;
export type Facility = keyof typeof facilities;

export interface WorldProfile {
  readonly world: World;
  readonly pace: Pace;
  readonly abilities: ReadonlySet<Ability | Facility>;
}

const unlimited = Number.POSITIVE_INFINITY;

/** The simulator, and a drill with what every program offers. A search replaces the latter by what its target offers. */
export const profiles: { readonly [Name in World]: WorldProfile } = {
  sim: {
    world: "sim",
    // A simulated call costs more than a real one, and the simulator has settings that reach its limits with few.
    pace: {
      clientsMax: 6,
      callsPerSecondMax: 120,
      callsMax: unlimited,
      probesPerSecond: 4,
      exercisedPercent: 0,
      valueBytesMax: 20_000,
      hasWideTxns: false,
      timeoutMs: { min: 500, max: 4_000 },
      topicMsMax: 2_500,
      waitsMsMax: 7_000,
      lengthFactors: [1, 1, 2],
      rounds: 3,
      settleMs: 4_000,
      plansDelays: true,
      awaitsRestarts: false,
      hasExactTiming: true,
      hasManyRuns: true,
    },
    abilities: new Set([...simulatedAbilities("core"), "ownMember", "allSettings", "users"]),
  },
  real: {
    world: "real",
    pace: {
      clientsMax: unlimited,
      callsPerSecondMax: unlimited,
      callsMax: unlimited,
      probesPerSecond: 40,
      exercisedPercent: 100,
      valueBytesMax: unlimited,
      hasWideTxns: true,
      timeoutMs: { min: 2_000, max: 8_000 },
      topicMsMax: unlimited,
      waitsMsMax: 3_000,
      lengthFactors: [0.5, 0.75, 1],
      rounds: 3,
      settleMs: 3_000,
      plansDelays: false,
      awaitsRestarts: true,
      hasExactTiming: false,
      hasManyRuns: false,
    },
    abilities: new Set([
      ...abilityNames.filter((name) => abilities[name].on === "any"),
      "flags",
      "users",
      "exercises",
      "contenders",
      "certificates",
    ]),
  },
};

/** The search adds this flag, which etcd 3.4 lacks. It counts as a setting, so a run without it still has a verdict. */
export const defragmentAtStart = "--bootstrap-defrag-threshold-megabytes=1";

/*
 * The format of a scenario file: plain data and pure functions, independent of both worlds. A scenario and a seed give
 * a plan (generate-plan.ts), and a world runs the plan.
 */

import type { CoveragePoint, MemberConfig, Random } from "../../core/index.ts";
import { withProbability } from "../random-values.ts";
import type { LinkParameters, PlannedFault } from "./faults/faults.ts";
import type { ExpectedViolation, Plan, PlannedClient, PlannedContenders, PlannedWatch } from "./plan.ts";
import type { Pace, World, WorldProfile } from "./profile.ts";
import type { Situation } from "./situations.ts";

export type { World };

/** The input of a scenario's functions. All random decisions use `random`, which is a stream of its own. */
export interface GenerationContext {
  readonly random: Random;
  readonly world: World;
  readonly pace: Pace;
  /** Names in plan order. */
  readonly members: readonly string[];
  /** Names of members that faults may add. */
  readonly spares: readonly string[];
  /** The generated settings that all members share. */
  readonly config: MemberConfig;
  /** Parameters of all links while no fault changes them. */
  readonly link: LinkParameters;
  /** Faults occur in [0, safetyMs). */
  readonly safetyMs: number;
  /** Clients may call in [0, callsUntilMs). Calls after safetyMs measure progress. */
  readonly callsUntilMs: number;
  /** True in a {@link ShortRun}. */
  readonly isShort?: boolean;
  /** The member that most faults hit. Absent: all are alike. */
  readonly aim?: string | undefined;
  /** For a workload: the faults of the plan, in the order of their times. */
  readonly faults?: readonly PlannedFault[];
}

/**
 * The parts of a plan that a workload generates. Call ids are unique over all clients, client numbers over both lists.
 */
export interface WorkloadParts {
  readonly clients: readonly PlannedClient[];
  readonly watches: readonly PlannedWatch[];
  readonly contenders?: PlannedContenders | undefined;
}
/** Plans the calls and watches of one seed. */
export type Workload = (context: GenerationContext) => WorkloadParts;

/** A cluster, a workload, faults, and the checks that must hold. With a seed it gives a plan. */
export interface Scenario {
  /** Kebab case; also the file's name. */
  readonly name: string;
  /** The guarantee that the scenario verifies, in one sentence. */
  readonly why: string;
  /** The coverage points that the scenario exists for. Its simulations must reach each one in some of their seeds. */
  readonly reaches?: readonly CoveragePoint[];
  readonly worlds: readonly World[];
  /** The reason if `worlds` lacks one of the two. */
  readonly worldsWhy?: string;
  /** The reason if a drill works only with Faultline's members. Absent: it also works with etcd's. */
  readonly ownMembersWhy?: string;
  readonly cluster: {
    /** A list: the simulator selects one at random; drills use the first, because processes cost more. */
    readonly voters: number | readonly [number, ...number[]];
    /** Members that faults may add, named after the voters. A list works as for `voters`. Absent: none. */
    readonly spares?: number | readonly [number, ...number[]];
    /** Settings that the scenario requires. They override generated settings. */
    readonly config?:
      | Partial<MemberConfig>
      | ((random: Random, world: World, profile: WorldProfile) => Partial<MemberConfig>);
    /** Settings that differ between members, generated for each one. They override all others. */
    readonly memberConfig?: (
      random: Random,
      world: World,
      name: string,
      profile: WorldProfile,
    ) => Partial<MemberConfig>;
    /** Further flags of the members' processes in a drill, such as `--backend-batch-limit=1`. */
    readonly flags?: readonly string[] | ((random: Random, name: string) => readonly string[]);
    /** False: all other settings keep their defaults instead of being generated for each seed. */
    readonly swarm?: boolean;
    /** Each member's clock starts ahead of the true time by a random value up to this. Absent: 0. */
    readonly clockOffsetMsMax?: number;
  };
  /** Absent: generated for each seed. */
  readonly link?: LinkParameters;
  readonly workload: Workload;
  /** A fixed list, or a function that generates one. */
  readonly faults: readonly PlannedFault[] | ((context: GenerationContext) => readonly PlannedFault[]);
  /** For a built-in scenario: it tests its subject also if kills replace its power losses. */
  readonly killsSuffice?: boolean;
  /**
   * True: heal all members at once instead of a quorum first, because a broken minority could prevent progress. May
   * depend on the generated faults.
   */
  readonly healAllAtOnce?: boolean | ((faults: readonly PlannedFault[]) => boolean);
  /** Length of the safety phase. The simulator selects one of a list. */
  readonly durationMs: { readonly sim: number | readonly [number, ...number[]]; readonly real: number };
  /** Makes the simulated run of a seed short. Absent, or undefined for a seed: the run takes `durationMs`. */
  readonly shortRun?: ((random: Random) => ShortRun | undefined) | undefined;
  /**
   * Replaces parts of the scenario for one seed, in both worlds. It lets settings, workload and faults depend on the same
   * random choices.
   */
  readonly variant?: (random: Random, profile: WorldProfile, seed: number) => Variant;
  /** Time without calls before the final reads. Absent: some seconds. */
  readonly settleMs?: number;
  /** As `phases.awaitsRestarts` of a plan: a slow machine then gets fewer faults, instead of members that never serve. */
  readonly awaitsRestarts?: boolean;
  /** The situations that a drill must meet. If it misses one, its verdict is "unknown". */
  readonly meets?: readonly Situation[];
  /** Names of checks. */
  readonly checks: readonly string[];
  /**
   * The violation that the scenario must produce, because its faults break an assumption. Absent: every check must
   * hold.
   */
  readonly meant?: ExpectedViolation;
  /** What its plans must note of a user's file. Faultline sets it when it loads one. */
  readonly asked?: Pick<Plan, "requires" | "ownSettings" | "isWritten">;
}

/**
 * The length of a short run, and the parts of the scenario that it replaces. Quiet times between faults are shorter
 * (swarm.ts), and clients make fewer calls, in bursts (workload/mix.ts).
 */
export interface ShortRun extends Partial<Pick<Scenario, "cluster" | "link" | "workload" | "faults">> {
  readonly safetyMs: number;
}

/** The parts of a scenario that one seed replaces. */
export type Variant = Partial<Pick<Scenario, "cluster" | "link" | "workload" | "faults" | "durationMs" | "checks">> &
  Pick<Plan, "features" | "audits" | "exercises" | "settings"> & {
    /** With `awaitsRestarts`: the load of a drill goes on until its faults are made. See `phases.faultsMs` of a plan. */
    readonly awaitsFaults?: true;
  };

/** Short runs of this length in 19 of 20 seeds. */
export const inMostSeeds =
  (safetyMs: number, parts?: Omit<ShortRun, "safetyMs">) =>
  (random: Random): ShortRun | undefined =>
    withProbability(random, 95) ? { safetyMs, ...parts } : undefined;

/*
 * A run as data: everything that was generated from a scenario and a seed. Replaying a plan makes no random decision.
 * Any part of a plan can be removed and the rest keeps its meaning, which makes shrinking possible.
 */

import { assert } from "../../core/index.ts";
import type {
  CompareOperation,
  DeleteRangeOperation,
  Operation,
  PutOperation,
  RangeOperation,
} from "../history/history.ts";
import { isOffered, storeWorkloads, workloadOf } from "../workloads/index.ts";
import type { BudgetName } from "./budget-limits.ts";
import type { PlannedExercises } from "./exercises.ts";
import type { LinkParameters, PlannedFault } from "./faults/faults.ts";
import type { PlannedCommands } from "./folder-plan.ts";
import type { FileSystemKind, Hazard } from "./hazards.ts";
import type { Situation } from "./situations.ts";
import type { StepPlan } from "./step-plan.ts";

export const planFormat = "faultline-plan";
export const planVersion = 1;

/** `config` overrides fields of core's MemberConfig by name. */
export interface PlannedMember {
  readonly name: string;
  readonly config: { readonly [field: string]: number | boolean };
  /** Further flags of its process in a drill, such as `--backend-batch-limit=1`. The simulator ignores them. */
  readonly flags?: readonly string[];
  /** The variable ETCD_VERIFY of its process, which turns on the assertions of a stock etcd. Absent: not set. */
  readonly etcdVerify?: "all" | "assert";
  /** Offset of the clock at the start, and deviation of its speed. */
  readonly clockOffsetMs: number;
  readonly clockDriftPpm: number;
  /** Not an initial member: its process starts after a fault has added it. */
  readonly joins?: true;
}

/**
 * An operand that the client fills in when it calls: the modRevision, value or version that it last saw of the key. 0
 * if it never saw the key.
 */
export interface LastSeen {
  readonly lastSeen: "mod" | "value" | "version";
}
export type PlannedCompare = Omit<CompareOperation, "operand"> & { readonly operand: number | string | LastSeen };
export interface PlannedTxn {
  readonly op: "txn";
  readonly compares: readonly PlannedCompare[];
  readonly success: readonly PlannedKvOperation[];
  readonly failure: readonly PlannedKvOperation[];
}
/** Reads at the newest revision that this client saw minus `revisionBack`. */
export interface PlannedPastRange extends Omit<RangeOperation, "revision" | "monotonic" | "merges"> {
  readonly revisionBack: number;
}
/** Compacts at the newest revision that this client saw minus `revisionBack`. */
export interface PlannedCompact {
  readonly op: "compact";
  readonly revisionBack: number;
  readonly physical?: true;
  /** Counts from the newest revision that any client saw. A client that only compacts learns none from a refusal. */
  readonly ofAnyClient?: true;
  /** True: it stops before revisions that no client has seen yet, so that a watch can still show them to the checks. */
  readonly sparesUnseen?: true;
}
export type PlannedKvOperation = RangeOperation | PlannedPastRange | PutOperation | DeleteRangeOperation | PlannedTxn;
/** A request of a plan. It may refer to what its client has seen, which only the run determines. */
export type PlannedOperation =
  PlannedKvOperation | PlannedCompact | Exclude<Operation, { op: "txn" | "compact" | "range" | "put" | "deleteRange" }>;

export interface PlannedCall {
  readonly id: number;
  /** The earliest time of the call. If the client is still busy, it calls as soon as it is free. */
  readonly atMs: number;
  readonly operation: PlannedOperation;
}
/** A client with at most one call in flight. It starts at `home` and moves to the next member when a call fails. */
export interface PlannedClient {
  readonly client: number;
  /** Position in the plan's members. */
  readonly home: number;
  readonly timeoutMs: number;
  /** False: stays at `home` even if calls fail, like a client on the same side of a partition. */
  readonly failover: boolean;
  /** Members without a leader refuse its calls at once. Drills ignore this field. */
  readonly requireLeader?: true;
  /** A call that is due waits until any client has seen a newer revision. That is when a stale read would show. */
  readonly followsWrites?: true;
  /** A call that is due waits until the member at `home` logs something new, such as the end of an election. */
  readonly followsLog?: true;
  /**
   * "leader": its first call goes to the member that has last claimed to lead, and only without such a claim to `home`.
   * "nextLeader": that call also waits for a new claim.
   */
  readonly firstAt?: "leader" | "nextLeader";
  /** Each call goes to the member with the newest or the oldest claim to lead. It waits while there is no claim. */
  readonly followsClaim?: "newest" | "oldest";
  /** The user as whom it authenticates: with a certificate, or with a token after a login. Absent: none. */
  readonly user?: string;
  readonly calls: readonly PlannedCall[];
}
/**
 * A client that watches. When its stream ends, it resumes on the next member, from the revision after the last one it
 * saw.
 */
export interface PlannedWatch {
  readonly client: number;
  readonly home: number;
  readonly atMs: number;
  readonly key: string;
  readonly rangeEnd?: string;
  /** Absent: from now. */
  readonly startRevision?: number;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly progressNotify: boolean;
  /** Interval between its progress requests; 0: never. */
  readonly progressRequestMs: number;
  /** Delay before the client reads each reply; 0: none. */
  readonly slowByMs: number;
  /** Also requests progress directly after the watch request, while the watch is still catching up. */
  readonly asksAtOnce?: true;
  /**
   * Time after which the client cancels the watch. It waits for the confirmation on the same stream and then watches
   * again. Absent: never.
   */
  readonly cancelAfterMs?: number;
  /**
   * Each stream starts `offset` revisions after a base revision: the newest one that a client has seen, or the newest
   * one that a client has asked to compact. If absent, a stream resumes the previous one.
   */
  readonly startsNear?: { readonly revision: "newest" | "compacted"; readonly offset: number };
  /** True: no stream names a start revision, or resumes the previous one. */
  readonly startsNow?: boolean;
  /** Time for which the client stops reading after the first reply of each stream. Absent: 0. */
  readonly stallMs?: number;
  /** True: after `cancelAfterMs` the client closes the stream, and cancels nothing. */
  readonly dropsStream?: true;
  /** Further watches on each stream, whose replies are not recorded. Absent: 0. */
  readonly neighbours?: number;
  /** As for a client. */
  readonly user?: string;
}

/** Clients that take turns through the server's own Lock or Election service. */
export interface PlannedContenders {
  readonly service: "lock" | "election";
  readonly clients: number;
}

/** A Go program that is compiled for the simulator: a stock etcd, or a command of a store file. */
export interface PlannedBuild {
  /** A release of etcd such as 3.7.5, the path of its working tree or binary, or a package as the store file names it. */
  readonly source: string;
  /** The name of the program in the store file, or "faultline" for Faultline's member. Absent: etcd. */
  readonly command?: string;
  readonly version: string;
  /** Of the compiled program. Only the same program repeats a run exactly. */
  readonly hash: string;
  /** Only for a binary of etcd and for Faultline's member, which run as native guests. */
  readonly native?: NativePrograms;
  /** The members that begin with it. */
  readonly members: readonly string[];
}

/** The store file of a simulated run. */
export interface PlannedStore {
  /** As for `--target`, with its settings. Its path is absolute, or relative to the working directory of the run. */
  readonly target: string;
  /** Of the file and its packages. Only the same client repeats a run exactly. */
  readonly hash: string;
  /** Without this field and the next two, the nodes run as WebAssembly. */
  readonly native?: NativePrograms;
  /** The nodes are scripts in the simulator's process, and `hash` covers them too. */
  readonly inProcess?: true;
  /** The file names a core, which runs in the simulator's process. */
  readonly isCore?: true;
  /** Why a file with `inProcess` runs as native guests, if the user has not asked for them. The phrase follows "because". */
  readonly need?: string;
  readonly baseline?: Baseline;
}

/** The folder of test commands on which a plan runs. */
export interface PlannedFolder {
  /** As for `--target`, with its settings. */
  readonly target: string;
  readonly hash: string;
  /** The digest of each service's image. */
  readonly images?: { readonly [service: string]: string };
  /** Only the simulator sets it. */
  readonly native?: NativePrograms;
}

/** What the run without faults has learned about a store, where its file is silent. */
export interface Baseline {
  /** They take the place of the defaults, which the store has missed. */
  readonly startMs?: number;
  readonly callMs?: number;
  /** Why no write can be demanded while a node is away: some nodes do not vote, or the client calls the absent one. */
  readonly withoutFailover?: "nonVoters" | "detours";
  /** Why the file's `remove` is not fit for a load, as a phrase for reports. */
  readonly withoutDeletes?: string;
  /** Reads have returned values with letters of several bytes. Only then does a search write such values. */
  readonly keepsUtf8?: true;
  /** What has happened to such a value instead, as a phrase for reports. */
  readonly withoutUtf8?: string;
  /** The store has not kept a larger item of a list. 0: it gets only short ones. */
  readonly itemBytesMax?: number;
  /** The errors with which the nodes have refused the largest value of a search, although they took short ones. */
  readonly refusedValue?: string;
  /** The budgets of which the run has needed much. They stay large in the runs with faults. */
  readonly largeBudgets?: readonly BudgetName[];
  /** Each of several nodes has accepted a write, so not only a leader does. */
  readonly writesAtEachNode?: true;
  /** The nodes with `inProcess` have worked although their machines lack these, such as "reads /etc/hosts". */
  readonly doesWithout?: readonly string[];
  /** Two simulated runs of the trial differed. */
  readonly doesNotRepeat?: true;
}

/** A file that a run has read. */
export interface HashedFile {
  readonly name: string;
  readonly hash: string;
  /** Only for a file that may be secret. Its `hash` is then only its size. */
  readonly modifiedMs?: number;
}

/** What a plan file says about the run that wrote it, for comparison with a replay. It has no effect on a run. */
export interface RecordedRun {
  readonly digest?: string;
  /** The user's own files that native guests have read, by their paths from the store file. */
  readonly projectFiles?: readonly HashedFile[];
}

/** The kinds of processors on which native guests run. A run repeats only on the same one. */
export const architectures = ["x86-64", "arm64"] as const;
export type Architecture = (typeof architectures)[number];

/** Releases that did not record it ran only on x86-64. */
export const architectureOf = ({ architecture = "x86-64" }: NativePrograms): Architecture => architecture;

/** What a run of native guests depends on, beside its builds. Only the same values repeat it exactly. */
export interface NativePrograms {
  /** The installed programs and libraries that a node loads at its start. */
  readonly files: readonly HashedFile[];
  /** Its model. */
  readonly processor: string;
  /** Read it with `architectureOf`. */
  readonly architecture?: Architecture;
  /** As the command `version` of the file prints it. */
  readonly version?: string;
  /** A start costs seconds, so the trial has few calls, and each run of a search has many faults. */
  readonly isCostly?: true;
  /** The files in the cache with which the JVMs of these members start faster. */
  readonly classArchives?: readonly { readonly members: readonly string[]; readonly hash: string }[];
}

/** The plan names no program. The simulator runs it on Faultline's core, and a drill on its `--target`. */
export const coreTarget = { kind: "core" } as const;

/** Programs that serve etcd's API: a stock etcd, or Faultline's member as a native guest. Drills ignore them. */
export interface EtcdTarget<Build = PlannedBuild> {
  readonly kind: "etcd";
  readonly builds: readonly Build[];
}

/** A drill takes the store file as its default target, and ignores the builds. */
export interface StoreTarget<Build = PlannedBuild> {
  readonly kind: "store";
  readonly store: PlannedStore;
  readonly builds: readonly Build[];
}

export interface FolderTarget {
  readonly kind: "folder";
  readonly folder: PlannedFolder;
  /** They take the place of the plan's clients. */
  readonly commands: PlannedCommands;
}

/**
 * What the members of a plan run. Choose between the kinds with a `switch` or a table, so that the compiler asks for a
 * new one. A plan file has the fields of the target in its place: see `StoredPlan`.
 */
export type PlannedTarget = typeof coreTarget | EtcdTarget | StoreTarget | FolderTarget;

/** What the code that serves all kinds must know about each. */
const targetTraits: Record<PlannedTarget["kind"], TargetTraits> = {
  core: { hasClients: true, hasEtcdApi: true, hasPoints: false },
  etcd: { hasClients: true, hasEtcdApi: true, hasPoints: false },
  store: { hasClients: true, hasEtcdApi: false, hasPoints: false },
  folder: { hasClients: false, hasEtcdApi: false, hasPoints: true },
};

interface TargetTraits {
  /** Faultline's own clients make the load, and ask the members for their roles. Otherwise, commands make it. */
  readonly hasClients: boolean;
  /** The members know all calls of etcd, and their answers have revisions. */
  readonly hasEtcdApi: boolean;
  /** A search makes a fault at each step of a run. All these runs have one seed and no scenario. */
  readonly hasPoints: boolean;
}

export const traitsOfTarget = ({ kind }: Pick<PlannedTarget, "kind">): TargetTraits => targetTraits[kind];

/** The store file of a plan. Undefined for another kind of target. */
export const storeIn = (plan: Plan | StepPlan): PlannedStore | undefined =>
  "target" in plan && plan.target.kind === "store" ? plan.target.store : undefined;

/** The plan must be one of a folder. */
export function folderIn({ target }: Pick<Plan, "target">): FolderTarget {
  assert(target.kind === "folder", "only the plan of a folder has commands");
  return target;
}

export const commandsIn = (plan: Pick<Plan, "target">): PlannedCommands => folderIn(plan).commands;

/** Empty for a kind of target without builds. */
export const buildsIn = ({ target }: Plan): readonly PlannedBuild[] => ("builds" in target ? target.builds : []);

/** Every random decision of one run of a cluster. It remains valid without any of its faults, calls or watches. */
export interface Plan {
  readonly format: typeof planFormat;
  readonly version: typeof planVersion;
  readonly scenario: string;
  readonly seed: number;
  readonly target: PlannedTarget;
  readonly members: readonly PlannedMember[];
  readonly link: LinkParameters;
  /** Duration of a log sync, generated between the two. */
  readonly syncMs: { readonly min: number; readonly max: number };
  readonly faults: readonly PlannedFault[];
  readonly clients: readonly PlannedClient[];
  readonly watches: readonly PlannedWatch[];
  /**
   * Only drills run them. The history lacks their writes, so the plan must have no check that explains every revision.
   * Absent: none.
   */
  readonly contenders?: PlannedContenders;
  /** Drills and a simulated etcd run them. Absent: none. */
  readonly exercises?: PlannedExercises;
  /** The values that a search has chosen for settings of the store file. Absent: the defaults. */
  readonly settings?: { readonly [name: string]: string };
  /** Of simulated machines that run real programs. Absent: none. */
  readonly hazards?: readonly Hazard[];
  /** The simulator asks the nodes of a store less often whether they are ready and whether they lead, which saves calls. */
  readonly asksSeldom?: true;
  /** Decides what a power loss keeps. Absent: ext4, or the default of a drill's target. */
  readonly fileSystem?: FileSystemKind;
  /** Gives a simulated Go server other random numbers for its restarts and power losses. Only shrinking sets it. */
  readonly schedule?: number;
  /** The names of the features that the run combines. They describe the plan, and have no effect. */
  readonly features?: readonly string[];
  readonly phases: {
    /** Length of the phase with faults. */
    readonly safetyMs: number;
    /**
     * The members that are healed first. The others stay as they are until progress was seen. Absent: all are healed.
     * So they are in a plan in which a member may doubt its disk, because that member waits for more than a quorum.
     */
    readonly core?: readonly string[];
    /** Time limit for the first successful write after healing. */
    readonly progressBoundMs: number;
    /** Time without calls between that write and the final reads. */
    readonly settleMs: number;
    /**
     * A drill keeps the planned gaps between faults, and counts the gap after a restart from the moment the members
     * serve again. Faults that do not fit into the phase any more are left out. The simulator ignores this field.
     */
    readonly awaitsRestarts?: true;
    /**
     * With `awaitsRestarts`: the faults are planned for this time. A drill ends the phase when it has made them and waited
     * for the rest of this time, so `safetyMs` is only its limit. Absent: the phase lasts for `safetyMs`.
     */
    readonly faultsMs?: number;
  };
  /** Names of checks. */
  readonly checks: readonly string[];
  /** The checks that the user has asked for, or that a store promises. The run is unknown if one could not have failed. */
  readonly requires?: readonly string[];
  /** The fields of `cluster` with which a user's scenario has chosen settings of the members. */
  readonly ownSettings?: readonly string[];
  /** The plan comes from a user's scenario. The role in a repair then means the node that had that role at its fault. */
  readonly isWritten?: boolean;
  /** What the plan lost when it was fitted to its target. */
  readonly leftOut?: readonly LeftOut[];
  /** Absent: every check must hold. */
  readonly meant?: ExpectedViolation;
  /** What the run examines beyond its clients' calls, on a store or on etcd. Absent: nothing. */
  readonly audits?: readonly (typeof auditNames)[number][];
  /** The situations that a drill must meet. Absent: none. */
  readonly meets?: readonly Situation[];
}

/** Returns a problem if the plan has calls that only store files have, and the target lacks their functions. */
export function missingWorkloadOf({ clients }: Plan, has: readonly string[] = []): string | undefined {
  const used = new Set(clients.flatMap(({ calls }) => calls.map(({ operation }) => workloadOf(operation))));
  const missing = storeWorkloads.find((it) => used.has(it) && !isOffered(it, { has }));
  return missing && `the plan has calls of ${missing.name}; give --target a store file with ${missing.needs}`;
}

/**
 * Each adds the check of its name. But "agreement" adds to `final-reads`, and "checkpoints" divides the plan into rounds
 * (rounds.ts). Only the simulator has "idle".
 */
export const auditNames = ["majority", "agreement", "restarts", "idle", "checkpoints"] as const;

export const leftOutKinds = ["fault", "check", "setting", "flag", "situation", "test"] as const;

export interface LeftOut {
  readonly kind: (typeof leftOutKinds)[number];
  readonly name: string;
  readonly reason: string;
}

/** A violation that a run must produce, because its faults break an assumption. */
export interface ExpectedViolation {
  /** Name of the check that must fail. */
  readonly violated: string;
  /** The check must fail at least once in this many seeds. */
  readonly withinSeeds: number;
}

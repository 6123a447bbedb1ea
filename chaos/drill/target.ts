/*
 * What a drill knows about the thing that it tests. Each kind of target implements this interface, and no code outside
 * this folder asks for the kind. `parse-target.ts` turns the option `--target` into one.
 */

import type { CheckResult } from "../../scenarios/check/verdict.ts";
import type { Tested, Variables } from "../../scenarios/history/tested.ts";
import type { Plan, PlannedMember } from "../../scenarios/plan/plan.ts";
import type { Facility, WorldProfile } from "../../scenarios/plan/profile.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import type { Machines } from "../../scenarios/run/faults/machines.ts";
import type { Attempt } from "../../scenarios/run/impact/attempts.ts";
import type { FailoverLimit } from "../../scenarios/run/impact/failover-limit.ts";
import type { End } from "../../scenarios/run/process-ends.ts";
import type { FinalReads } from "../../scenarios/run/session/final.ts";
import type { Fitting, Problem } from "../../scenarios/search/fit-plan.ts";
import type { GuidedScenario } from "../../scenarios/search/generate/recipe.ts";
import type { Trial } from "../../scenarios/targets/store/trial/trial.ts";
import type { ClusterState, RunResult } from "../../scenarios/verdict/run-result.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import type { EtcdClient } from "../client/client.ts";
import type { Ability, Capabilities, Machine, NetworkKind } from "./machine/abilities.ts";
import type { Cluster } from "./members/cluster.ts";
import type { ClusterOptions, Words } from "./members/cluster-options.ts";
import type { MemberProcesses } from "./members/member-processes.ts";
import type { NodeObservations } from "./observe/impact-meter.ts";

export type { Problem };

/** Returns the plan of a seed. */
export interface Planner {
  (seed: number): Plan;
  /** So many consecutive seeds give all its plans. Absent: each seed has another one. */
  readonly plans?: number;
}

export interface Target extends Fitting {
  /** The value of `--target`, and the name in histories and reports. */
  readonly name: string;
  /** For the names of directories. Default: `name`. */
  readonly shortName?: string;
  /** What else selects this target in a new shell. */
  readonly selection?: {
    /** The text of `--target`. Default: `name`. */
    readonly target?: string;
    readonly options: readonly string[];
    readonly environment: Variables;
  };
  /** Each run gets new members, so a search and network namespaces are possible. */
  readonly startsMembers: boolean;
  /** What plans may use besides faults. With `ownMember` it promises more than etcd, such as surviving an old disk. */
  readonly facilities: readonly Facility[];
  /** Why a drill must not run all scenarios on it by default. */
  readonly whyNotAll?: string;
  /** Proxies cannot break its links, so `--network` is `auto` by default. */
  readonly prefersNamespaces?: boolean;
  /** Its clients write at their own pace, so a time without writes does not show an outage. */
  readonly lacksSteadyLoad?: boolean;
  /** What a search runs unless the user names scenarios. Absent: `combined`, which is made for etcd's API. */
  readonly searchScenario?: GuidedScenario;
  /** The command after `--`, and the scenario whose run has it in place of faults. */
  readonly procedure?: { readonly command: Words; readonly scenario: Scenario };
  /** A run without faults that precedes all others, for a target whose client is the user's code. */
  readonly trial?: Trial;
  /** The lines with which a probe lists the checks, limits and exceptions of a store file. */
  readonly contract?: readonly string[];
  /** The abilities that targets of its kind can have, on any machine. Absent: a probe lists all. */
  readonly possibleAbilities?: readonly Ability[];
  /** After its trial: the programs that its nodes have run, and the files that their commands name. */
  programFiles?(): readonly string[];
  /** Compiles its programs. It comes first, and outside the drill's namespaces, in which Go can download nothing. */
  build?(): Promise<void>;
  /** Finds out which calls it supports. Returns the target for all further steps, and its findings as data and text. */
  examine?(
    options: Pick<ClusterOptions, "logFileOf" | "signal">,
  ): Promise<{ readonly target: Target; readonly api: object; readonly lines: readonly string[] }>;
  /**
   * For a target whose plans come from its first runs, and not from scenarios. Returns undefined if faults could show
   * nothing; its last run then has the verdict.
   */
  survey?(drill: (plan: Plan) => Promise<RunResult>, world: WorldProfile): Promise<Planner | undefined>;
  /** Follows each run. Returns its result without the failures that further runs explain. */
  withControls?(result: RunResult, drill: (plan: Plan) => Promise<RunResult>): Promise<RunResult>;
  /** For `--dry-run`: the commands that these plans can run on its nodes. */
  commandLines?(plans: readonly Plan[]): readonly string[];
  /** Checks that its nodes are fit for these plans, and changes nothing. @returns what it has checked @throws ClusterError */
  preflight?(plans: readonly Plan[], signal: AbortSignal): Promise<string>;
  /** Runs the repairs that these plans need on its healthy nodes, after the preflight. @throws ClusterError */
  tryRepairs?(plans: readonly Plan[]): Promise<void>;
  /** The faults that it supports on this machine. For `netns` it must run inside the drill's namespaces. */
  abilities(network: NetworkKind): Promise<Capabilities>;
  /** @param clients one for each member that runs; none if the cluster did not start */
  tested(members: readonly PlannedMember[], clients: readonly EtcdClient[]): Promise<Tested>;
  /** Returns when all members serve. @throws ClusterError; nothing is left behind then */
  open(options: ClusterOptions): Promise<OpenTarget>;
}

/** The target during one run. */
export interface OpenTarget {
  readonly cluster: Cluster;
  /** Absent: the drill has not started the members, and sees neither their ends, nor their disks and links. */
  readonly processes?: MemberProcesses;
  /** Takes the place of `processes`. */
  readonly foreign?: ForeignNodes;
  /** Absent: those of the cluster's server. */
  readonly finalReads?: FinalReads;
  /** The longest time for which a fault may stop the writes. Absent: the run has no check `failover-limit`. */
  readonly failoverLimit?: FailoverLimit;
  /** The processes that do the members' work. Absent: they may be elsewhere, for example in containers. */
  readonly pids?: (() => readonly number[]) | undefined;
  /** Removes all that the run has created, and repairs what it has broken. @throws ClusterError */
  readonly close: () => Promise<Aftermath>;
}

/** The nodes of a cluster that was running before the drill. */
export interface ForeignNodes {
  readonly machines: Machines;
  /** Their logs arrive in the files of `logFileOf`, and show the ends of their processes. */
  readonly hasLogs?: boolean;
  /** The end that `onEnd` has just reported. */
  endOf?(name: string): End | undefined;
  /** The nodes that have got an old copy of their data. */
  restored?(): readonly string[];
  /** For a target that probes its nodes itself. */
  readonly observed?: () => NodeObservations;
  /** Gets a function that returns the writes of the run so far, on the clock of those observations. */
  readonly followWrites?: (writes: () => readonly Attempt[]) => void;
}

/** What a target has found out that the history does not show. */
export interface Aftermath {
  /** The revisions in which other clients changed their own keys. */
  readonly otherRevisions?: readonly number[];
  readonly cluster?: ClusterState;
  readonly untested?: readonly Untested[];
  /** Returns the checks of the plan without the verdicts that are unfounded, and with checks of the target. */
  readonly revise?: (checks: readonly CheckResult[]) => readonly CheckResult[];
}

/** Prints what is left to the operator, after an error has prevented the result that would show it. */
export function tellRemains({ notes, commands }: ClusterState): void {
  for (const text of [...notes, ...commands.map((command) => `you must run: ${command}`)])
    process.stderr.write(`faultline: ${text}\n`);
}

export const probeMachine = async (target: Target, network: NetworkKind): Promise<Omit<Machine, "needs">> => ({
  network,
  capabilities: await target.abilities(network),
});

/*
 * A topic is a part of a run: settings, load and faults that fit together. A feature shows its bugs only if they do: a
 * snapshot needs a short log, writes, and a follower that is away. Independent random choices rarely give all three.
 * A run combines topics, and a small topic may have only one setting or one kind of calls.
 */
import type { MemberConfig, Random } from "../../../core/index.ts";
import type { ExerciseName } from "../../plan/exercises.ts";
import type { LinkParameters, PlannedFault } from "../../plan/faults/faults.ts";
import type { PlannedContenders } from "../../plan/plan.ts";
import type { Pace } from "../../plan/profile.ts";
import type { GenerationContext, Scenario, Workload } from "../../plan/scenario.ts";
import type { FaultClass } from "./sequence.ts";
import type { GroupOptions } from "./workload/groups.ts";
import type { OperationSource } from "./workload/source.ts";

export interface Topic extends Partial<Pick<Scenario["cluster"], "voters" | "spares" | "memberConfig">> {
  readonly config?: Partial<MemberConfig>;
  /** Further flags of the members' processes. */
  readonly flags?: readonly string[];
  readonly link?: LinkParameters;
  /** The fault phase lasts at least this long, if the pace allows it. */
  readonly durationMs?: number;

  /** Clients and watchers of its own. */
  readonly load?: Partial<GroupOptions>;
  /** The whole load of a store. */
  readonly workload?: Workload;
  /** Operations that it adds to the mix of the run. */
  readonly sources?: readonly OperationSource[];
  /** True: users with rights replace the mix of all operations. */
  readonly hasUsers?: boolean;
  /** True: most clients stay with their member when it fails. Otherwise they do so in half of the runs. */
  readonly keepsClients?: boolean;
  /** Watchers of the mix. Absent: up to two. */
  readonly watchers?: number;
  readonly contenders?: PlannedContenders;
  readonly exercises?: readonly ExerciseName[];

  /** Faults in a rhythm of its own. */
  readonly faults?: (context: GenerationContext) => readonly PlannedFault[];
  /** True: some of its faults, or of the times between them, outlast a timer of the run. */
  readonly hasLongWaits?: true;
  /** True: its checks or its membership changes assume that no other faults occur. */
  readonly excludesFaults?: boolean;
  /** Faults that it adds to the sequence of the run. */
  readonly classes?: readonly FaultClass[];
  /** Adds or removes faults that depend on each other. */
  readonly editFaults?: (faults: readonly PlannedFault[], context: GenerationContext) => readonly PlannedFault[];
}

export type TopicOf = (random: Random, pace: Pace) => Topic;

/** Joins topics. Lists are concatenated. Of two values for one setting or field, the later one wins. */
export function joinTopics(topics: readonly Topic[]): Topic {
  const loads = topics.map(({ load }) => load ?? {});
  const joined: Topic = Object.assign({}, ...topics);
  return {
    ...joined,
    config: Object.assign({}, ...topics.map(({ config }) => config)),
    flags: topics.flatMap(({ flags = [] }) => flags),
    durationMs: Math.max(0, ...topics.map(({ durationMs = 0 }) => durationMs)),
    load: Object.assign({}, ...loads, {
      groups: loads.flatMap(({ groups = [] }) => groups),
      watchers: loads.flatMap(({ watchers = [] }) => watchers),
    }),
    sources: topics.flatMap(({ sources = [] }) => sources),
    exercises: topics.flatMap(({ exercises = [] }) => exercises),
    classes: topics.flatMap(({ classes = [] }) => classes),
    editFaults: (faults, context) =>
      topics.reduce((edited, { editFaults }) => editFaults?.(edited, context) ?? edited, faults),
  };
}

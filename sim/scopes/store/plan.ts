/*
 * The setup and the steps of a run. plan-shape.ts validates them.
 */
import type { MemberConfig } from "../../../core/index.ts";
import type { PlannedOperation } from "../../../scenarios/plan/plan.ts";
import type { StoreRequest } from "../../../scenarios/workloads/index.ts";
import type {
  AlarmChange,
  FilteredRange,
  MemberListChange,
  OperationOf,
  Query,
  UserChange,
  VersionChange,
} from "./operations.ts";

export const memberNames = ["n1", "n2"] as const;
export type MemberName = (typeof memberNames)[number];

/** The settings that a plan may change, with values at which a short run reaches the limit. */
export const smallLimits = {
  answerBytesMax: [1, 900, 2_000, 8_000],
  keysPerStepMax: [1, 2, 3, 8],
  thresholdMax: [2, 2, 3, 5],
  readEntriesPerStepMax: [1, 1, 2, 5],
  compactionEntriesPerTickMax: [1, 2, 5],
  compactionPauseMs: [200],
  compactHashCheckMs: [1_000],
  snapshotChunkBytes: [64, 256],
  quotaBytes: [-1, -1, 20_745, 22_000],
  watchesPerStreamMax: [2, 4],
  watchesMax: [3, 6],
  watchRepliesMax: [1, 2, 4],
  watchStreamBytesMax: [1, 20],
  watchBytesMax: [1, 40],
  watchRevisionsPerReplyMax: [1, 2, 3, 5],
  watchBytesPerReplyMax: [1, 50],
  watchersPerCatchUpMax: [1, 2],
  watchProgressMs: [100, 1_000],
  leaseRevokesPerCheckMax: [1, 2],
  leaseCheckpointMs: [500, 1_000, 3_000],
  leaseCheckpointsPerCheckMax: [1, 2],
  tokenTtlSeconds: [1, 3],
  tokensMax: [1, 2],
  txnOperationsMax: [2, 3, 5],
} as const satisfies { readonly [Field in keyof MemberConfig]?: readonly number[] };

export type Settings = Partial<Pick<MemberConfig, keyof typeof smallLimits | "leaseCheckpoints">>;

/** Large runs write enough keys to reach the limits that no setting changes. */
export const runSizes = ["short", "long", "large"] as const;

export interface StoreSetup {
  /** Only the generator of steps uses it. */
  readonly size: (typeof runSizes)[number];
  readonly n1: Settings;
  /** Absent: the run has one member. */
  readonly n2?: Settings;
}

/** A transaction that puts `keys` keys: the prefix followed by a number. */
export interface Fill {
  readonly op: "fill";
  readonly prefix: string;
  readonly keys: number;
  readonly value: string;
  readonly lease?: string;
}

export type StepOperation =
  | Exclude<PlannedOperation, StoreRequest>
  | OperationOf<"compact">
  | Fill
  | FilteredRange
  | Query
  | UserChange
  | AlarmChange
  | MemberListChange
  | VersionChange;

export interface Caller {
  /** Absent: the caller is anonymous. */
  readonly user?: string;
  /** The token of the user's latest login. Absent: the user presents a certificate. */
  readonly token?: "simple" | "signed";
}

/**
 * After each step of the plan, a `fast` member does all its work and a `slow` member does one slice of it. A `cutOff`
 * member works like a slow one, but receives no entries. With `holdsReads` a member is fast, but its long reads and
 * password checks do not advance.
 */
export const paces = ["fast", "slow", "cutOff", "holdsReads"] as const;
export type Pace = (typeof paces)[number];

export interface WatchOptions {
  readonly key: string;
  readonly rangeEnd?: string;
  /** Absent: the member chooses the id. */
  readonly id?: number;
  /** Starts this many revisions before the member's revision; negative: after it. Absent: at the next change. */
  readonly revisionBack?: number;
  readonly prevKv?: boolean;
  readonly noPut?: boolean;
  readonly noDelete?: boolean;
  readonly progressNotify?: boolean;
  readonly wantsOneEvent?: boolean;
}

/** The first watch opens its stream. The client receives each reply at once, except between `stall` and `resume`. */
export type StreamStep = { readonly member: MemberName; readonly stream: number } & (
  | ({ readonly step: "watch" } & WatchOptions & Caller)
  | { readonly step: "cancel"; readonly id: number }
  | { readonly step: "progress" | "stall" | "receiveOne" | "resume" | "close" }
);

export interface CallStep extends Caller {
  readonly step: "call";
  readonly member: MemberName;
  readonly operation: StepOperation;
}

export type StoreStep =
  | CallStep
  | StreamStep
  /** Advances the clock, then ticks each member once. `refuseProposals`: the leader's lease proposals fail. */
  | { readonly step: "tick"; readonly ms: number; readonly refuseProposals?: boolean }
  | ({ readonly member: MemberName } & (
      | { readonly step: "pace"; readonly pace: Pace }
      | { readonly step: "space"; readonly of: "disk" | "memory"; readonly full: boolean }
      /** Starts a new cluster from this member's backend and, `withLog`, the entries that it has not applied. */
      | { readonly step: "restore"; readonly bumpRevisions?: number; readonly withLog?: boolean }
      | { readonly step: (typeof memberSteps)[number] }
    ));

export const memberSteps = [
  // The member becomes the leader of a new term.
  "lead",
  // The backend becomes durable in its present state.
  "commit",
  // The member restarts from the last commit of its backend.
  "crash",
  // The member installs a snapshot of the other member, if that one is ahead.
  "snapshot",
  // The member receives an entry that it cannot decode. It must stop, and then restarts.
  "damagedEntry",
  // The client of the oldest unanswered read gives up.
  "abandonRead",
  // The whole state of the member is compared with the model.
  "inspect",
] as const;

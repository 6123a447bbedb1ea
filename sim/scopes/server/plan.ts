/*
 * The setup and the steps of a run, and their validation. The operations are those of the store scope that a client can
 * send, and further ones that only a whole member answers.
 */
import { type MemberConfig, memberConfigFields } from "../../../core/index.ts";
import { type FaultOf, faultShapes } from "../../../scenarios/plan/faults/faults.ts";
import { lease } from "../../../scenarios/plan/plan-shape.ts";
import {
  byTag,
  bytes,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  wholeNumber,
} from "../../../scenarios/shape.ts";
import type { FilteredRange } from "../store/operations.ts";
import type { StepOperation } from "../store/plan.ts";
import { filteredRangeFields, operationShapeWith } from "../store/plan-shape.ts";

export const memberNames = ["n1", "n2", "n3"] as const;
export type MemberName = (typeof memberNames)[number];

/** The settings that a plan may change, with values that a short run notices. */
export const settingValues = {
  keysPerStepMax: [1, 2],
  readEntriesPerStepMax: [1, 2],
  answerBytesPerStepMax: [1],
  proposalsMax: [2, 4],
  passwordCallsMax: [1, 2],
  applyLagEntriesMax: [3],
  streamsMax: [12],
  snapshotEntries: [2, 6],
  snapshotChunkBytes: [256],
  compactionEntriesPerTickMax: [2, 5],
  autoCompactionRevisions: [1, 3],
  corruptCheckMs: [300],
  compactHashCheckMs: [300],
  leaseTtlMaxSeconds: [30],
  txnOperationsMax: [4],
  leaseCheckpoints: [true],
  initialCorruptCheck: [true],
  strictReconfig: [false],
  fastKeepAlive: [false],
  priorityRevokes: [true],
  leaseReads: [true],
  preVote: [false],
  soleVoterAtOnce: [false],
  promoteLearners: [true],
  simpleTokens: [false],
  learnersMax: [1],
  thresholdMax: [2, 3, 40],
  segmentBytesMax: [1_024],
  snapshotCatchUpEntries: [1, 4],
  appendBytesMax: [0, 100],
  appendsInFlightMax: [1, 2],
  streamRequestsMax: [1, 2],
  requestBytesMax: [400, 2_000],
  requestTimeoutMs: [900, 3_000],
  readRetryMs: [100, 1_000],
  leaseCheckMs: [100, 900],
  autoCompactionPeriodMs: [450, 1_000],
  autoCompactionCheckMs: [150, 900],
  versionCheckMs: [150, 600],
  // Far above what the steps write, so that only the final check reaches it.
  quotaBytes: [100_000],
} as const satisfies { readonly [Field in keyof MemberConfig]?: readonly MemberConfig[Field][] };

/** The rules assume that these settings leave room for the members' own work, so a plan must stay within their values. */
const boundedSettings: readonly string[] = [
  "quotaBytes",
  "requestBytesMax",
  "requestTimeoutMs",
  "readRetryMs",
  "leaseCheckMs",
  "autoCompactionPeriodMs",
  "autoCompactionCheckMs",
] satisfies (keyof typeof settingValues)[];

export const finalChecks = ["heal", "awaitCalls", "restartAll", "forceNewCluster"] as const;

export interface ServerSetup {
  readonly members: number;
  /** The same for all members. */
  readonly settings: Partial<Pick<MemberConfig, keyof typeof settingValues>>;
  readonly finalCheck: (typeof finalChecks)[number];
}

/** A member proposes these itself. A keep-alive is a step of its own. */
export const unsentOperations = [
  "leaveJoint",
  "publishMember",
  "memberVersion",
  "clusterVersion",
  "leaseKeepAlive",
] as const;

export type MemberOperation =
  | { readonly op: "moveLeader"; readonly id: number }
  | { readonly op: "validateDowngrade"; readonly minor: number }
  | { readonly op: "listAlarms"; readonly alarm: "noSpace" | "corrupt" }
  /** The member chooses the id of the lease. */
  | { readonly op: "grantAnyLease"; readonly ttlSeconds: number }
  /** A range in a nested transaction, which goes through the log. */
  | ({ readonly op: "loggedRange" } & Omit<FilteredRange, "op">);

export interface Caller {
  /** Absent: the caller is anonymous. */
  readonly user?: string;
  /**
   * The token of the user's latest login, or one that no member has issued. A future one names an entry that the log
   * never reaches. Absent: a certificate.
   */
  readonly token?: "simple" | "signed" | "unknown" | "future";
}

/** A step waits a moment for the replies to its requests, unless it `overlaps` with the next step. */
export interface Sender extends Caller {
  readonly member: MemberName;
  readonly requireLeader?: boolean;
  readonly overlaps?: boolean;
}

export interface CallStep extends Sender {
  readonly step: "call";
  readonly operation: StepOperation | MemberOperation;
}

export interface WatchStep extends Sender {
  readonly step: "watch";
  readonly key: string;
  readonly rangeEnd?: string;
  /** Starts this many revisions before the newest one. Absent: at the member's next change. */
  readonly revisionBack?: number;
}

/** Sends all requests on one stream, without waiting for replies. */
export interface KeepAliveStep extends Sender {
  readonly step: "keepAlive";
  readonly leases: readonly string[];
}

const faultNames = ["kill", "killAll", "restart", "isolate", "healNetwork", "slowDisk"] as const;
export type ServerFault = FaultOf<(typeof faultNames)[number]>;

export type ServerStep =
  | CallStep
  | WatchStep
  | KeepAliveStep
  | { readonly step: "wait"; readonly ms: number }
  /** The clients of all unanswered calls give up. */
  | { readonly step: "abandon" }
  /** The clients close all their streams. */
  | { readonly step: "closeStreams" }
  | { readonly step: "fault"; readonly fault: ServerFault };

const settingShapes = Object.entries(memberConfigFields).flatMap(([field, known]): [string, Shape][] => {
  const values = Object.entries(settingValues)
    .find(([varied]) => varied === field)?.[1]
    .map(Number);
  if (values === undefined) return [];
  if (known.kind === "switch") return [[field, trueOrFalse]];
  const bounds = boundedSettings.includes(field) ? { min: Math.min(...values), max: Math.max(...values) } : known;
  return [[field, wholeNumber(bounds)]];
});

export const setupShape = objectOf({
  members: wholeNumber({ min: 1, max: memberNames.length }),
  settings: objectOf({}, Object.fromEntries(settingShapes)),
  finalCheck: oneOfTexts(finalChecks),
});

const count = wholeNumber({ min: 0, max: 1_000_000_000 });
const operation = operationShapeWith({
  moveLeader: objectOf({ op: name, id: count }),
  validateDowngrade: objectOf({ op: name, minor: count }),
  listAlarms: objectOf({ op: name, alarm: oneOfTexts(["noSpace", "corrupt"]) }),
  grantAnyLease: objectOf({ op: name, ttlSeconds: count }),
  loggedRange: objectOf(filteredRangeFields),
});
const ofMember = { step: name, member: oneOfTexts(memberNames) };
const sender = {
  user: name,
  token: oneOfTexts(["simple", "signed", "unknown", "future"]),
  requireLeader: trueOrFalse,
  overlaps: trueOrFalse,
};
const faults = Object.entries(faultShapes).filter(([fault]) => faultNames.some((known) => known === fault));

export const stepShape = byTag("step", {
  call: objectOf({ ...ofMember, operation }, sender),
  watch: objectOf({ ...ofMember, key: bytes }, { ...sender, rangeEnd: bytes, revisionBack: count }),
  keepAlive: objectOf({ ...ofMember, leases: listOf(lease) }, sender),
  wait: objectOf({ step: name, ms: wholeNumber({ min: 1, max: 60_000 }) }),
  abandon: objectOf({ step: name }),
  closeStreams: objectOf({ step: name }),
  fault: objectOf({ step: name, fault: byTag("fault", Object.fromEntries(faults)) }),
});

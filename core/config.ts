/*
 * All settings and bounds of a member: unit, default, allowed range, and what happens at the bound. Worlds and
 * command-line flags use this table. All numbers in core that an operator might want to change are here.
 */

export interface MemberConfig {
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly soleVoterAtOnce: boolean;
  readonly distrustDisk: boolean;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly leaseReads: boolean;
  readonly leaseAllowanceTicks: number;
  readonly appendBytesMax: number;
  readonly appendsInFlightMax: number;
  readonly appendsInFlightBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly applyLagEntriesMax: number;
  readonly priorityRevokes: boolean;
  readonly snapshotEntries: number;
  readonly snapshotCatchUpEntries: number;
  readonly catchUpBytesMax: number;
  readonly snapshotChunkBytes: number;
  readonly segmentBytesMax: number;
  readonly requestBytesMax: number;
  readonly txnOperationsMax: number;
  readonly requestTimeoutMs: number;
  readonly readRetryMs: number;
  readonly answerBytesMax: number;
  readonly answerBytesPerStepMax: number;
  readonly readEntriesPerStepMax: number;
  readonly keysPerStepMax: number;
  readonly thresholdMax: number;
  readonly proposalsMax: number;
  readonly streamRequestsMax: number;
  readonly streamsMax: number;
  readonly watchesPerStreamMax: number;
  readonly watchesMax: number;
  readonly watchRepliesMax: number;
  readonly watchStreamBytesMax: number;
  readonly watchBytesMax: number;
  readonly watchRevisionsPerReplyMax: number;
  readonly watchBytesPerReplyMax: number;
  readonly watchersPerCatchUpMax: number;
  readonly watchProgressMs: number;
  readonly leaseCheckMs: number;
  readonly leaseRevokesPerCheckMax: number;
  readonly fastKeepAlive: boolean;
  readonly leaseCheckpoints: boolean;
  readonly leaseCheckpointMs: number;
  readonly leaseCheckpointsPerCheckMax: number;
  readonly leaseTtlMaxSeconds: number;
  readonly compactionEntriesPerTickMax: number;
  readonly compactionPauseMs: number;
  readonly autoCompactionPeriodMs: number;
  readonly autoCompactionRevisions: number;
  readonly autoCompactionCheckMs: number;
  readonly versionCheckMs: number;
  readonly corruptCheckMs: number;
  readonly initialCorruptCheck: boolean;
  readonly compactHashCheckMs: number;
  readonly quotaBytes: number;
  readonly simpleTokens: boolean;
  readonly tokenTtlSeconds: number;
  readonly tokensMax: number;
  readonly passwordCallsMax: number;
  readonly strictReconfig: boolean;
  readonly learnersMax: number;
  readonly promoteLearners: boolean;
}

export interface NumberField {
  readonly kind: "number";
  readonly unit: "ms" | "ticks" | "bytes" | "entries" | "count" | "seconds";
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** What the setting controls, and what happens at the bound. */
  readonly meaning: string;
}
export interface SwitchField {
  readonly kind: "switch";
  readonly default: boolean;
  readonly meaning: string;
}

const count = (
  unit: NumberField["unit"],
  standard: number,
  [min, max]: readonly [number, number],
  meaning: string,
): NumberField => ({ kind: "number", unit, default: standard, min, max, meaning });

const kib = 1024;
const mib = 1024 * kib;

export const memberConfigFields = {
  tickMs: count(
    "ms",
    100,
    [1, 10_000],
    "Duration of a Raft tick, and the interval between heartbeats (etcd: heartbeat-interval).",
  ),
  electionTicks: count(
    "ticks",
    10,
    [2, 500],
    "Ticks without a leader before a member campaigns. The actual wait is random, from E to 2E − 1.",
  ),
  soleVoterAtOnce: {
    kind: "switch",
    default: true,
    meaning:
      "A sole voter campaigns as soon as it may vote, without waiting for an election timeout (etcd: initial-election-tick-advance).",
  },
  distrustDisk: {
    kind: "switch",
    default: false,
    meaning:
      "Every start treats the disk as a possibly old copy: the member counts towards a quorum only after enough other voters have answered. Of three members, both others must be up.",
  },
  preVote: {
    kind: "switch",
    default: true,
    meaning: "Before it increases its term, a candidate asks the other members whether it could win.",
  },
  checkQuorum: {
    kind: "switch",
    default: true,
    meaning:
      "A leader that has no contact with a quorum for electionTicks steps down. Voters in contact with a leader ignore other candidates.",
  },
  leaseReads: {
    kind: "switch",
    default: false,
    meaning:
      "A leader with recent answers from a quorum serves linearizable reads without asking again. This is correct only while clocks drift apart by less than (leaseAllowanceTicks − 1) / electionTicks and no machine stops together with its clock. Needs checkQuorum. Only members that also have this setting count, and each stays out of elections for electionTicks after its start.",
  },
  leaseAllowanceTicks: count(
    "ticks",
    2,
    [1, 499],
    "Ticks by which a leader's lease is shorter than the election timeout: one because ticks of different members are not aligned, the rest for clock drift. Must be less than electionTicks.",
  ),
  appendBytesMax: count(
    "bytes",
    mib,
    [0, 64 * mib],
    "Size of the entries in one append message. One entry always fits.",
  ),
  appendsInFlightMax: count(
    "count",
    512,
    [1, 65_536],
    "Unanswered appends to one follower. At the limit the leader waits for an answer.",
  ),
  appendsInFlightBytesMax: count(
    "bytes",
    16 * mib,
    [1, 1024 * mib],
    "Size of the entries in unanswered appends to one follower. At the limit the leader waits for an answer. One append always fits.",
  ),
  uncommittedBytesMax: count(
    "bytes",
    64 * mib,
    [kib, 1024 * mib],
    "Size of proposals that are not committed yet. At the limit the leader drops new proposals.",
  ),
  applyLagEntriesMax: count(
    "entries",
    5_000,
    [1, 1_000_000],
    'Entries that are committed but not applied. Above the limit writes are refused with "too many requests".',
  ),
  priorityRevokes: {
    kind: "switch",
    default: false,
    meaning: "Accept lease revokes up to twice applyLagEntriesMax (etcd: PriorityRequest).",
  },
  snapshotEntries: count(
    "entries",
    10_000,
    [1, 10_000_000],
    "Applied entries between two log compactions (etcd: snapshot-count).",
  ),
  snapshotCatchUpEntries: count(
    "entries",
    5_000,
    [0, 10_000_000],
    "Entries that a log compaction keeps for slow followers.",
  ),
  catchUpBytesMax: count(
    "bytes",
    1024 * mib,
    [0, 64 * 1024 * mib],
    "Size of the further entries that a leader keeps for responding followers; each counts 256 bytes more than its data. A smaller backend lowers the limit to its own size, but not below 64 MiB. A follower beyond the limit needs a snapshot.",
  ),
  snapshotChunkBytes: count("bytes", mib, [64, 16 * mib], "Size of one snapshot chunk."),
  segmentBytesMax: count(
    "bytes",
    64_000_000,
    [kib, 1024 * mib],
    "Size at which a log segment is closed and a new one created.",
  ),
  requestBytesMax: count(
    "bytes",
    1_572_864,
    [1, 512 * mib],
    "Size of a replicated command. A larger one is refused (etcd: max-request-bytes).",
  ),
  txnOperationsMax: count(
    "count",
    128,
    [1, 1_000_000],
    "Operations in one transaction. A larger one is refused (etcd: max-txn-ops).",
  ),
  requestTimeoutMs: count(
    "ms",
    7_000,
    [1, 3_600_000],
    "Time after which a request without a result is answered as timed out. The default is 5 s and two election timeouts.",
  ),
  readRetryMs: count("ms", 500, [1, 60_000], "Time after which an unanswered read index request is sent again."),
  answerBytesMax: count(
    "bytes",
    1024 * mib,
    [1, 1024 * 1024 * mib],
    "Memory of all answers that are being built or sent; each key-value counts 400 bytes more than its data. At the limit a large answer is refused. A write takes effect all the same.",
  ),
  answerBytesPerStepMax: count(
    "bytes",
    4 * mib,
    [1, 1024 * mib],
    "Size of the keys and values in the answers of one step. At the limit, reads wait for the next step. One answer always fits.",
  ),
  readEntriesPerStepMax: count(
    "entries",
    1_000,
    [1, 1_000_000],
    "Stored entries that a large read or a hash reads in one step; each 4 KiB of their data count as one more. At the limit it continues in the next step.",
  ),
  keysPerStepMax: count(
    "count",
    1_000,
    [1, 1_000_000],
    "Keys that writes change or read in one step; each entry and each 4 KiB count as one more. At the limit they continue in the next step. A reply to a watch counts as one key. Background work, such as a compaction, gets a quarter of this limit plus what the writes have used.",
  ),
  thresholdMax: count(
    "count",
    1024 * mib,
    [2, 1024 * mib],
    "Upper bound for the fixed sizes at which the core takes another path, such as the keys in a block of the index. Simulations lower it, to reach these paths with little data.",
  ),
  proposalsMax: count(
    "count",
    50_000,
    [1, 10_000_000],
    'Writes that wait for their result on this member. At the limit new ones are refused with "too many requests".',
  ),
  streamRequestsMax: count(
    "count",
    10_000,
    [1, 1_000_000],
    'Keep-alives that wait on one stream. Above the limit the stream ends with "too many requests".',
  ),
  streamsMax: count(
    "count",
    100_000,
    [1, 10_000_000],
    'Open client streams on this member. At the limit a new one ends with "too many requests".',
  ),
  watchesPerStreamMax: count(
    "count",
    100_000,
    [1, 10_000_000],
    "Watches of one stream, including those cancelled by a compaction. At the limit another watch is refused; the stream continues.",
  ),
  watchesMax: count(
    "count",
    1_000_000,
    [1, 100_000_000],
    "Watches of all streams on this member. At the limit another watch is refused; its stream continues.",
  ),
  watchRepliesMax: count(
    "count",
    128,
    [1, 65_536],
    "Replies of one stream that the client has not received yet. At the limit its watches fall behind and later read history from the store.",
  ),
  watchStreamBytesMax: count(
    "bytes",
    16 * mib,
    [1, 1024 * mib],
    "Size of the keys and values in the unreceived replies of one stream. At the limit its watches fall behind. One reply always fits.",
  ),
  watchBytesMax: count(
    "bytes",
    256 * mib,
    [1, 64 * 1024 * mib],
    "The same for all streams together. At the limit only streams without unreceived events get further events.",
  ),
  watchRevisionsPerReplyMax: count(
    "count",
    1_000,
    [1, 1_000_000],
    "Revisions in one reply to a watch. A revision is never split.",
  ),
  watchBytesPerReplyMax: count(
    "bytes",
    mib,
    [1, 1024 * mib],
    "Size of the keys and values in one reply to a watch. A revision is never split.",
  ),
  watchersPerCatchUpMax: count(
    "count",
    512,
    [1, 1_000_000],
    "Watches in one catch-up round, which share what they read. The others wait for the next.",
  ),
  watchProgressMs: count(
    "ms",
    600_000,
    [100, 86_400_000],
    "Interval between progress notices to idle watches that requested them.",
  ),
  leaseCheckMs: count(
    "ms",
    500,
    [1, 60_000],
    "Interval at which the leader checks for leases to revoke or to checkpoint.",
  ),
  leaseRevokesPerCheckMax: count(
    "count",
    500,
    [1, 1_000_000],
    "Expired leases revoked per check. The others wait for the next.",
  ),
  fastKeepAlive: {
    kind: "switch",
    default: true,
    meaning:
      "The leader renews a lease while committed entries wait to be applied, unless one of them revokes it (etcd: FastLeaseKeepAlive).",
  },
  leaseCheckpoints: {
    kind: "switch",
    default: false,
    meaning:
      "The leader records the remaining time of long leases in the log, so that a new leader does not restart them with their full time (etcd: LeaseCheckpoint).",
  },
  leaseCheckpointMs: count(
    "ms",
    300_000,
    [1, 86_400_000],
    "Interval between checkpoints of one lease. A lease with less remaining time has none.",
  ),
  leaseCheckpointsPerCheckMax: count(
    "count",
    1_000,
    [1, 1_000_000],
    "Leases checkpointed per check, all in one entry. The others wait for the next.",
  ),
  leaseTtlMaxSeconds: count(
    "seconds",
    9_000_000_000,
    [1, 9_000_000_000],
    "Time to live of a lease. A longer one is refused.",
  ),
  compactionEntriesPerTickMax: count(
    "entries",
    1_000,
    [1, 1_000_000],
    "Stored revisions that a compaction reads in one step, if the step's budget allows so many (etcd: compaction-batch-limit).",
  ),
  compactionPauseMs: count(
    "ms",
    10,
    [0, 3_600_000],
    "Pause between two steps of a compaction of etcd (compaction-sleep-interval). Faultline's member makes no pause.",
  ),
  autoCompactionPeriodMs: count(
    "ms",
    0,
    [0, 315_360_000_000],
    "Age up to which the leader keeps history readable; it compacts older revisions. 0: off (etcd: auto-compaction-mode periodic).",
  ),
  autoCompactionRevisions: count(
    "count",
    0,
    [0, 1_000_000_000_000],
    "Number of revisions that the leader keeps readable; it compacts older ones. 0: off (etcd: auto-compaction-mode revision).",
  ),
  autoCompactionCheckMs: count(
    "ms",
    300_000,
    [1, 86_400_000],
    "Interval between checks for more than autoCompactionRevisions revisions.",
  ),
  versionCheckMs: count(
    "ms",
    0,
    [0, 3_600_000],
    "Interval at which the leader compares the members' releases to decide the cluster version. 0: never.",
  ),
  corruptCheckMs: count(
    "ms",
    0,
    [0, 315_360_000_000],
    "Interval at which the leader compares the hashes of all members. 0: never (etcd: corrupt-check-time).",
  ),
  initialCorruptCheck: {
    kind: "switch",
    default: false,
    meaning:
      "Before serving clients, compare hashes with the other members, and stop if they differ (etcd: InitialCorruptCheck).",
  },
  compactHashCheckMs: count(
    "ms",
    0,
    [0, 315_360_000_000],
    "Interval at which the leader compares the hashes of compactions. 0: never (etcd: compact-hash-check-time).",
  ),
  quotaBytes: count(
    "bytes",
    2 * 1024 * mib,
    [-1, 1024 * 1024 * mib],
    'Backend size at which writes are refused with "database space exceeded". −1: no limit (etcd: quota-backend-bytes).',
  ),
  simpleTokens: {
    kind: "switch",
    default: true,
    meaning: "Issue tokens that members keep in memory. Off: the world signs tokens (etcd: auth-token).",
  },
  tokenTtlSeconds: count(
    "seconds",
    300,
    [1, 1_000_000_000],
    "Time after which an unused simple token expires (etcd: auth-token-ttl).",
  ),
  tokensMax: count(
    "count",
    100_000,
    [1, 10_000_000],
    "Simple tokens in memory. At the limit the least recently used one is dropped.",
  ),
  passwordCallsMax: count(
    "count",
    1_000,
    [1, 1_000_000],
    'Passwords that wait to be hashed or checked. At the limit further calls with a password are refused with "too many requests".',
  ),
  strictReconfig: {
    kind: "switch",
    default: true,
    meaning:
      "Refuse a membership change that could leave too few started or connected voters (etcd: strict-reconfig-check).",
  },
  learnersMax: count(
    "count",
    1,
    [1, 1_000],
    "Learners in the cluster. At the limit another one is refused (etcd: max-learners).",
  ),
  promoteLearners: {
    kind: "switch",
    default: false,
    meaning: "The leader promotes learners that have started and caught up, one at a time, including demoted voters.",
  },
} as const satisfies { readonly [Name in keyof MemberConfig]: NumberField | SwitchField };

/** Settings without an effect. Plans may still name them. */
export const retiredSettings = ["watchBytesPerCatchUpMax", "watchVainReadsPerCatchUpMax", "watchCatchUpMs"] as const;

const configFields = Object.entries(memberConfigFields) as [keyof MemberConfig, NumberField | SwitchField][];

export const defaultMemberConfig: MemberConfig = Object.fromEntries(
  // One default is above 2^31, so V8 stores all as floating-point numbers. `Math.trunc` returns the others as integers.
  configFields.map(([name, field]) => [name, field.kind === "number" ? Math.trunc(field.default) : field.default]),
) as unknown as MemberConfig;

/**
 * Returns a sentence about the first setting that is out of range or has the wrong type; undefined when all are valid.
 */
export function checkMemberConfig(config: MemberConfig): string | undefined {
  for (const [name, field] of configFields) {
    const value = config[name];
    if (field.kind === "switch") {
      if (typeof value !== "boolean") return `${name} must be true or false, not ${String(value)}`;
    } else if (typeof value !== "number" || !Number.isInteger(value) || value < field.min || value > field.max) {
      return `${name} must be a whole number of ${field.unit} in ${field.min}..${field.max}, not ${String(value)}`;
    }
  }
  if (config.leaseReads && !config.checkQuorum)
    return "leaseReads needs checkQuorum: without it voters may elect another leader during a lease";
  if (config.leaseReads && config.leaseAllowanceTicks >= config.electionTicks)
    return `leaseAllowanceTicks must be less than electionTicks (${config.electionTicks}), not ${config.leaseAllowanceTicks}`;
  return undefined;
}

/**
 * Bounds of users, roles, and permissions per role. They cannot be configured, because all members must decide alike.
 */
export const authBounds = {
  usersMax: 100_000,
  rolesMax: 100_000,
  permissionsMax: 10_000,
  /** A name is a key of the backend. A restore can bring longer ones, up to the limit of those keys. */
  newNameBytesMax: 511,
} as const;

/** Minimum time to live of a lease, as in etcd: 1.5 election timeouts, rounded up to seconds. */
export const leaseTtlMinSeconds = (config: Pick<MemberConfig, "tickMs" | "electionTicks">): number =>
  Math.ceil((1.5 * config.tickMs * config.electionTicks) / 1000);

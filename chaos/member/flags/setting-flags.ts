/*
 * Names the flag behind each numeric setting of the core. The core checks the ranges, and knows only its own names.
 */
import type { MemberConfig } from "../../../core/index.ts";
import type { FlagName } from "./flag-table.ts";

const flagsOfSettings: { readonly [Setting in keyof MemberConfig]?: FlagName } = {
  tickMs: "heartbeat-interval",
  electionTicks: "election-timeout",
  leaseAllowanceTicks: "lease-allowance-ticks",
  snapshotEntries: "snapshot-count",
  snapshotCatchUpEntries: "snapshot-catchup-entries",
  catchUpBytesMax: "snapshot-catchup-bytes",
  segmentBytesMax: "wal-segment-bytes",
  requestBytesMax: "max-request-bytes",
  txnOperationsMax: "max-txn-ops",
  watchProgressMs: "watch-progress-notify-interval",
  tokenTtlSeconds: "auth-token-ttl",
  learnersMax: "max-learners",
  quotaBytes: "quota-backend-bytes",
  autoCompactionPeriodMs: "auto-compaction-retention",
  autoCompactionRevisions: "auto-compaction-retention",
  versionCheckMs: "downgrade-check-time",
  corruptCheckMs: "corrupt-check-time",
  compactHashCheckMs: "compact-hash-check-time",
  leaseCheckpointMs: "lease-checkpoint-interval",
  compactionEntriesPerTickMax: "compaction-batch-limit",
};

/** @param problem from `checkMemberConfig`, which begins it with the name of the setting */
export function rangeErrorOf(problem: string): string {
  const flag = Object.entries(flagsOfSettings).find(([setting]) => problem.startsWith(`${setting} `))?.[1];
  return `${flag === undefined ? "a flag" : `--${flag}`} is out of range: ${problem}`;
}

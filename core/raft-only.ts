/*
 * Entry point for simulations of Raft alone: the Raft machine, the log and snapshots, without key space, leases and
 * watches. Everything else enters core through index.ts.
 */
export { assert, unreachable } from "./assert.ts";
export { defaultMemberConfig, type MemberConfig } from "./config.ts";
export * from "./ids.ts";
export type { LogOperation, Output } from "./output.ts";
export { describeMessage } from "./peer/describe.ts";
export type { BackendInstall, BackendView, Random } from "./ports.ts";
export { describeConfiguration } from "./raft/describe.ts";
export { blankHardState } from "./raft/hard-state.ts";
export { lineageEndingIn, withTerm } from "./raft/lineage.ts";
export type * from "./raft/message.ts";
export { Raft } from "./raft/raft.ts";
export type { Ready } from "./raft/ready.ts";
export { isDiskConfirmed } from "./raft/recovery/doubt.ts";
export { type HistoryRecord, refusalOfStart } from "./raft/recovery/history-record.ts";
export { nextIncarnation } from "./raft/recovery/next-incarnation.ts";
export type { DiskEvidence } from "./raft/recovery/recovery-state.ts";
export { LogWriter, type WritableLog } from "./server/log-writer.ts";
export { Snapshots } from "./server/snapshots.ts";
export { type LogPlace, noPlace, type OpenedLog, openLog } from "./storage/open-log.ts";

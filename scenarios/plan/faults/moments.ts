/*
 * The critical moments for which an `interrupt` can wait, grouped by the way in which a drill sees them. Each text
 * continues "A member …". The simulator sees the outputs of members, and skips moments that are none.
 */
import type { Ability } from "./abilities.ts";

/** A drill reads these in the members' logs. */
const logMoments = {
  voteRequested: "requests a vote",
  leaderElected: "becomes leader",
  logCompacted: "compacts its log",
  snapshotChunkSent: "sends a snapshot chunk",
  snapshotChunkReceived: "acknowledges a snapshot chunk",
  snapshotInstalled: "has installed a snapshot",
  membersChanged: "applies a membership change",
  compactionStarted: "starts to remove compacted revisions",
  compactionFinished: "has removed compacted revisions",
} as const;

/** A drill that serves the members' disks holds a member at these calls. */
const diskMoments = {
  logWriteStarted: "is about to write to its log",
  logWritten: "writes to its log",
  logSyncStarted: "starts a sync of its log",
  logSynced: "has synced its log",
  segmentsChanged: "creates, truncates or removes a log segment",
  backendWriteStarted: "is about to write to its backend",
  backendSyncStarted: "starts a sync of its backend",
  backendSynced: "has synced its backend",
  snapshotWritten: "writes to a snapshot or a copy of its backend",
  snapshotSynced: "has synced a snapshot or a copy of its backend",
  renameStarted: "is about to rename a file",
  renamed: "has renamed a file",
  fileRemoved: "has removed a file",
  directorySyncStarted: "starts a sync of a directory",
  syncStarted: "starts a sync of a file",
  synced: "has synced a file",
  snapshotWriteStarted: "is about to write to a snapshot",
  snapshotSyncStarted: "starts a sync of a snapshot",
  snapshotChanged: "has synced, renamed or removed a file of a snapshot",
} as const;

/** A drill makes these requests itself, for the fault `defragment`. */
const requestMoments = {
  defragmentStarted: "is asked to defragment its backend",
  defragmentFinished: "has defragmented its backend",
} as const;

/** No drill sees these. */
const innerMoments = {
  recoveryAsked: "asks another member what it may have lost",
  voteAnswered: "answers a vote request",
  transferStarted: "tells its successor to campaign",
  appendSent: "sends entries to a follower",
  appendAccepted: "acknowledges entries",
  appendRejected: "rejects entries",
  writeForwarded: "forwards a write to the leader",
  readForwarded: "asks the leader for a read index",
  renewalForwarded: "forwards a lease renewal to the leader",
  replySent: "sends a successful reply",
  alarmsChanged: "applies a change of alarms",
} as const;

/** Only the host of simulated etcd members sees these. */
const hostMoments = {
  hostCalled: "is about to send bytes or to change a file",
  goroutineStalled: "has a goroutine that begins to stall",
  newLineLogged: "logs a line that it has not logged in the last second",
} as const;

export const criticalMoments = {
  ...logMoments,
  ...diskMoments,
  ...requestMoments,
  ...innerMoments,
  ...hostMoments,
} as const;
export type CriticalMoment = keyof typeof criticalMoments;
export type LogMoment = keyof typeof logMoments;
export type DiskMoment = keyof typeof diskMoments;
export type RequestMoment = keyof typeof requestMoments;

export const momentNames = Object.keys(criticalMoments) as readonly CriticalMoment[];
export const isLogMoment = (moment: CriticalMoment): moment is LogMoment => moment in logMoments;
export const isDiskMoment = (moment: CriticalMoment): moment is DiskMoment => moment in diskMoments;

/** What a world must be able to do in order to see the moment. */
export function abilitiesAt(moment: CriticalMoment): readonly Ability[] {
  if (isDiskMoment(moment)) return ["fileCalls"];
  if (moment in hostMoments) return ["goroutines"];
  return moment in innerMoments ? ["innerMoments"] : [];
}

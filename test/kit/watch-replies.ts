/*
 * A watch of all keys, and the replies that a member sends to it.
 */
import type { WatchEvent, WatchReply } from "../../core/index.ts";
import { bytesOfText, clusterIdOf, leaseIdOf, memberIdOf, revisionOf, termOf, watchIdOf } from "../../core/index.ts";
import type { PlannedWatch } from "../../scenarios/plan/plan.ts";

export const plannedWatch: PlannedWatch = {
  client: 6,
  home: 0,
  atMs: 0,
  key: "\0",
  rangeEnd: "\0",
  startRevision: 1,
  prevKv: false,
  noPut: false,
  noDelete: false,
  progressNotify: false,
  progressRequestMs: 0,
  slowByMs: 0,
};

const eventAt = (revision: number): WatchEvent => ({
  type: "put",
  keyValue: {
    key: bytesOfText("k"),
    value: bytesOfText(`v${revision}`),
    createRevision: revisionOf(2),
    modRevision: revisionOf(revision),
    version: 1,
    lease: leaseIdOf(0n),
  },
  prevKv: undefined,
});
export const replyOf = (revision: number, parts: Partial<WatchReply> = {}): WatchReply => ({
  type: "watch",
  header: { clusterId: clusterIdOf(1n), memberId: memberIdOf(1n), revision: revisionOf(revision), raftTerm: termOf(2) },
  watchId: watchIdOf(0n),
  created: false,
  canceled: false,
  compactRevision: 0,
  cancelReason: "",
  fragment: false,
  events: [],
  ...parts,
});
export const eventsOf = (...revisions: number[]): WatchReply =>
  replyOf(revisions[revisions.length - 1] ?? 1, { events: revisions.map(eventAt) });

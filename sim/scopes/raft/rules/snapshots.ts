/*
 * Rules for the chunks of snapshots. ../member/backend.ts checks the content that a receiver installs.
 */

import type { Ready, SnapshotChunk, SnapshotChunkReply } from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import type { Subject } from "./subject.ts";

/** A sender must not be further ahead of the receiver, because other messages wait behind its chunks. */
const chunksAheadMax = 8;

export function checkSnapshotMessage({ member, history }: Subject, message: SnapshotChunk | SnapshotChunkReply): void {
  if (message.type === "snapshotChunkReply") {
    const own = history.of(member.id);
    own.highestChunkAsked = Math.max(own.highestChunkAsked, message.nextChunk);
    history.lastMoment = { kind: "snapshot", member };
    return;
  }
  const { to, chunk, snapshotIndex, snapshotTerm } = message;
  if (snapshotIndex > member.state.index || snapshotTerm !== history.committedTerms[snapshotIndex]) {
    fail(
      "snapshot-misplaced",
      member,
      `sends a snapshot at ${snapshotTerm}/${snapshotIndex}, but has not applied that entry`,
    );
  }
  const { highestChunkAsked } = history.of(to);
  if (chunk >= highestChunkAsked + chunksAheadMax)
    fail("window-exceeded", member, `sends chunk ${chunk}, but n${to} has acknowledged only ${highestChunkAsked}`);
}

/** The receiver takes the sender of a chunk for the leader of its term. */
export function checkSnapshotsWanted({ member, raft }: Subject, { snapshotsWanted }: Ready): void {
  if (snapshotsWanted.length > 0 && raft.role !== "leader")
    fail("snapshot-without-leadership", member, `begins a snapshot for n${snapshotsWanted[0]} as a ${raft.role}`);
}

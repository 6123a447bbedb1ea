/*
 * Recognises critical moments in the members' logs while they are written. etcd 3.4 to 3.7 and Faultline's member use
 * the same messages. A moment is seen about a millisecond late, and later on a busy machine.
 */
import { closeSync, type FSWatcher, fstatSync, openSync, readSync, watch } from "node:fs";
import type { LogMoment } from "../../../scenarios/plan/moments.ts";

/**
 * Alternatives are the messages of different releases. etcd 3.7 logs the compaction of its log only at the level debug,
 * directly after the snapshot.
 */
const messages: { readonly [Moment in LogMoment]: RegExp } = {
  voteRequested: /became candidate at term/,
  leaderElected: /became leader at term/,
  logCompacted: /"(compacted Raft logs|saved snapshot)"/,
  snapshotChunkSent: /"sending database snapshot"/,
  snapshotChunkReceived: /"receiving database snapshot"/,
  snapshotInstalled: /"applied snapshot"/,
  membersChanged: /"(?:added|removed|promote) member"/,
  compactionStarted: /"(compact tree index|starting scheduled compaction)"/,
  compactionFinished: /"finished scheduled compaction"/,
};

/**
 * Calls `onMoment` for each such line that is appended to the log from now on.
 *
 * @returns a function that stops it
 */
export function followLog(logFile: string, moment: LogMoment, onMoment: () => void): () => void {
  // A member that joins later has no log yet.
  const file = openSync(logFile, "a+");
  let offset = fstatSync(file).size;
  let unfinished = "";
  let previous: string | undefined;
  let watcher: FSWatcher | undefined = watch(logFile, { persistent: false }, () => {
    const bytes = Buffer.allocUnsafe(Math.max(0, fstatSync(file).size - offset));
    const length = readSync(file, bytes, 0, bytes.length, offset);
    offset += length;
    const lines = (unfinished + bytes.toString("latin1", 0, length)).split("\n");
    unfinished = lines.pop() ?? "";
    for (const line of lines) {
      const match = messages[moment].exec(line);
      if (watcher === undefined || match === null) continue;
      // A release that logs both alternatives has still only one such moment.
      const isEcho = previous !== undefined && match[1] !== previous;
      previous = isEcho ? undefined : match[1];
      if (!isEcho) onMoment();
    }
  });
  return () => {
    if (watcher === undefined) return;
    watcher.close();
    watcher = undefined;
    closeSync(file);
  };
}

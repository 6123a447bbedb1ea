/*
 * Recognises critical moments in the members' logs while they are written. etcd 3.4 to 3.7 and Faultline's member use
 * the same messages. A moment is seen about a millisecond late, and later on a busy machine.
 */
import { closeSync, type FSWatcher, fstatSync, openSync, readSync, watch } from "node:fs";
import type { LogMoment } from "../../../scenarios/plan/faults/moments.ts";
import { momentFinder } from "../../../scenarios/targets/etcd/member-log.ts";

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
  const showsMoment = momentFinder(moment);
  let watcher: FSWatcher | undefined = watch(logFile, { persistent: false }, () => {
    const bytes = Buffer.allocUnsafe(Math.max(0, fstatSync(file).size - offset));
    const length = readSync(file, bytes, 0, bytes.length, offset);
    offset += length;
    const lines = (unfinished + bytes.toString("latin1", 0, length)).split("\n");
    unfinished = lines.pop() ?? "";
    for (const line of lines) if (watcher !== undefined && showsMoment(line)) onMoment();
  });
  return () => {
    if (watcher === undefined) return;
    watcher.close();
    watcher = undefined;
    closeSync(file);
  };
}

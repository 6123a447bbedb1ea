/*
 * Lists what the time limit has cut off, each with the command that finishes it. The entries join those of what was not
 * tested, so pages, JUnit, JSON and shards have them too.
 */
import { timeLimitName, type Untested } from "../../scenarios/verdict/untested.ts";
import { durationText } from "../host/html.ts";
import type { CutRun } from "../host/time-limit.ts";

/** A run that takes so many times as long as all others may never end, which would be a failure. */
const slownessMax = 4;

/** @param isRequired the verdict cannot be "holds" */
export const cutOff = (work: string, remedy: string, isRequired = false): Untested => ({
  kind: "interruption",
  name: timeLimitName,
  reason: `the time limit cut off ${work}; ${remedy}`,
  ...(isRequired && { isRequired }),
});

/** @param longestMs the time of the slowest run that has ended. Undefined if none has */
export function entryOfCutRun({ name, ranMs, repeat }: CutRun, longestMs: number | undefined): Untested {
  const mayHang = longestMs !== undefined && ranMs > slownessMax * Math.max(longestMs, 1_000);
  const doubt = mayHang
    ? `, which may never end: it took ${durationText(ranMs)}, far longer than any finished run`
    : "";
  return cutOff(name + doubt, repeat === undefined ? "raise --search-s" : `to finish it, run: ${repeat}`, mayHang);
}

/** A search without any result cannot hold, even if the runs before it do. */
export const searchWithoutRun = cutOff(
  "the command before a run of its search had ended",
  "if a node or a command stays busy, look for an endless loop in it; otherwise raise --search-s",
  true,
);

/** @param lostMs the part of `--search-s` that the earlier stages have used */
export const shortenedSearch = (lostMs: number): Untested =>
  cutOff(`${durationText(lostMs)} of the search, because the runs before it took long`, "raise --search-s");

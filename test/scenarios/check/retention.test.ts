import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { checkByName, Recorder } from "./history-kit.ts";

type Retention = Extract<HistoryEvent, { type: "autoCompaction" }>["retention"];

/** Revisions 2 to 5, written every 100 ms from 0; then the compaction. */
function verdictOf(revision: number, atMs: number, retention: Retention): string {
  const recorder = new Recorder();
  for (let write = 0; write < 4; write++) recorder.at(write * 100).put(write + 1, "k", `v${write}`, write + 2);
  recorder.events.push({ type: "autoCompaction", atMs, member: "a", revision, retention });
  recorder.at(atMs).put(9, "k", "last", 6);
  const check = checkByName("retention");
  if (check === undefined) throw new Error("no such check");
  const { verdict, detail } = check.check(recorder.events, { steps: 10_000 });
  return `${verdict}: ${detail}`;
}

test("automatic compaction by period keeps the state of a period ago", () => {
  const periodic: Retention = { mode: "periodic", periodMs: 250 };
  expect(verdictOf(3, 400, periodic)).toBe("holds: 1 automatic compaction kept the protected revisions");
  expect(verdictOf(4, 400, periodic)).toMatch(
    /^violated: a requested at 400 ms a compaction to revision 4; its setting protects the state/,
  );
});

test("automatic compaction by revision keeps the newest revisions", () => {
  const byRevision: Retention = { mode: "revision", revisions: 2 };
  expect(verdictOf(3, 400, byRevision)).toMatch(/^holds/);
  expect(verdictOf(4, 400, byRevision)).toMatch(/^violated: .*its setting protects the newest 2 revisions/);
  expect(verdictOf(5, 400, byRevision)).toMatch(/^violated: .*but revision 7 never existed/);
});

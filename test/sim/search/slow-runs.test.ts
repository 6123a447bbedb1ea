/*
 * What a pool knows about the runs that have not ended.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SlowRuns } from "../../../sim/search/slow-runs.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { putsPlan } from "../targets/etcd/puts-plan.ts";

const plan = putsPlan([{ source: "3.5.2", version: "3.5.2", hash: "0123456789abcdef" }], []);
const progressAt = (atMs: number, text: string) =>
  ({ phase: "safety", atMs, lines: [{ kind: "note", isLog: true, position: 0, lane: "n1", atMs, text }] }) as const;

test("only an unfinished run leaves its logs", () => {
  const [runs, out] = [new SlowRuns(), temporaryFolder()];
  for (const seed of [1, 2])
    runs.note({ type: "begun", threadId: seed, plan: { ...plan, seed }, progress: progressAt(5, "first") });
  runs.note({ type: "ended", threadId: 1 });
  runs.note({ type: "advanced", threadId: 2, progress: progressAt(1_500, "second") });
  expect(runs.atMs).toBe(1_500);
  runs.write(out);
  const name = `${plan.scenario}-2-interrupted`;
  expect(readdirSync(out)).toEqual([name]);
  expect(readFileSync(join(out, name, "members/n1.log"), "utf8")).toMatch(/first\n.*second\n$/);
});

test("the progress says where a run is only after 10 s, and after three times the usual time", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const runs = new SlowRuns();
  const activityAfter = (ms: number): string | undefined => {
    vi.advanceTimersByTime(ms);
    return runs.activity();
  };
  runs.note({ type: "begun", threadId: 1, plan: { ...plan, seed: 2 }, progress: progressAt(1_500, "") });
  expect([9_000, 1_000].map(activityAfter)).toEqual([undefined, "seed 2 is slow in its test, at 1.5 s"]);
  runs.note({ type: "ended", threadId: 1 });
  const progress = { ...progressAt(2_496, ""), busy: "n2" };
  runs.note({ type: "begun", threadId: 1, plan: { ...plan, seed: 3 }, progress });
  expect([29_000, 1_000].map(activityAfter)).toEqual([undefined, "seed 3 is slow in its test: n2 is busy at 2.5 s"]);
});

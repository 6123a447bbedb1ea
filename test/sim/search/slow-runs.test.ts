/*
 * What a pool knows about the runs that have not ended.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { SlowRuns } from "../../../sim/search/slow-runs.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { putsPlan } from "../targets/etcd/puts-plan.ts";

const plan = putsPlan([{ source: "3.5.2", version: "3.5.2", hash: "0123456789abcdef" }], []);
const progressAt = (atMs: number, text: string) =>
  ({ phase: "safety", atMs, lines: [{ kind: "note", isLog: true, position: 0, lane: "n1", atMs, text }] }) as const;

test("a slow run shows its phase and time, and only an unfinished one leaves its logs", () => {
  const [runs, out] = [new SlowRuns(), temporaryFolder()];
  for (const seed of [1, 2])
    runs.note({ type: "begun", threadId: seed, plan: { ...plan, seed }, progress: progressAt(5, "first") });
  runs.note({ type: "ended", threadId: 1 });
  runs.note({ type: "advanced", threadId: 2, progress: progressAt(1_500, "second") });
  expect(runs.activity()).toBe("seed 2 is at 1.500 s of simulated time, and runs the test");
  runs.write(out);
  const name = `${plan.scenario}-2-interrupted`;
  expect(readdirSync(out)).toEqual([name]);
  expect(readFileSync(join(out, name, "members/n1.log"), "utf8")).toMatch(/first\n.*second\n$/);
});

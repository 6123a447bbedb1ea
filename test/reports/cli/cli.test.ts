import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { writeBlob } from "../../../reports/files/blob.ts";
import { RunDirectory, summaryOf } from "../../../reports/files/run-directory.ts";
import { simulatorScript } from "../../../reports/page/scripts.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { catchOutput, type Printed } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { syntheticRun } from "../synthetic.ts";

let directory: string;
let printed: Printed;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-reports-"));
  printed = catchOutput();
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

test("report writes the same page again and exits with the verdict of the run", async () => {
  const synthetic = syntheticRun();
  const written = RunDirectory.create(join(directory, "run"), synthetic.plan);
  written.writeHistory(synthetic.history);
  written.writeVerdict(synthetic, { simulator: simulatorScript() });
  const page = readFileSync(join(directory, "run", "report.html"), "utf8");
  cpSync(join(directory, "run"), join(directory, "again"), { recursive: true });
  rmSync(join(directory, "again", "report.html"));
  expect(await run(["report", join(directory, "again")])).toBe(1);
  expect(readFileSync(join(directory, "again", "report.html"), "utf8")).toBe(page);
  expect(printed.stdout).toContain("violated leader-killed-during-writes seed 42");
  expect(printed.stdout).toContain("repeat   faultline sim leader-killed-during-writes --seed 42");
});

test("report without a run is wrong usage and names the missing file", async () => {
  expect(await run(["report", join(directory, "absent")])).toBe(2);
  expect(printed.stderr).toContain("verdict.json does not exist");
});

test("merge writes one page and one JUnit file; an incomplete set of shards is wrong usage", async () => {
  const summary = summaryOf(syntheticRun({ operations: 20 }));
  const paths = [1, 2].map((index) => {
    const path = join(directory, `${index}.json`);
    const shard = { index, count: 2 };
    const runs = [{ ...summary, seed: index, verdict: "holds" as const }];
    writeBlob(path, { format: "faultline-shard", version: 1, tool: "t", commit: "c", config: "x", shard, runs });
    return path;
  });
  const out = join(directory, "merged");
  expect(await run(["merge", ...paths, "--out", out, "--json"])).toBe(0);
  expect(JSON.parse(printed.stdout)).toMatchObject({ verdict: "holds", runs: 2, failures: [] });
  expect(existsSync(join(out, "overview.html")) && existsSync(join(out, "junit.xml"))).toBe(true);
  expect(await run(["merge", paths[0] ?? "", "--out", out])).toBe(2);
  expect(printed.stderr).toContain("shard 2 of 2 is missing");
});

test("check gives the history of a run the verdict of that run: the checks and bounds of its plan", async () => {
  const { plan, history } = syntheticRun({ operations: 40 });
  const path = join(directory, "run");
  const writeRun = (change: Partial<Plan>) => RunDirectory.create(path, { ...plan, ...change }).writeHistory(history);
  writeRun({ checks: ["leases"] });
  expect(await run(["check", path])).toBe(1);
  expect(printed.stdout).toMatch(/^untested too little.*^ +evidence: no lease was granted.*^unknown /ms);
  writeRun({ checks: ["linearizable"] });
  expect(await run(["check", path])).toBe(1);
  writeRun({ checks: ["linearizable"], meant: { violated: "linearizable", withinSeeds: 5 } });
  expect(await run(["check", join(path, "history.jsonl")])).toBe(0);
  expect(printed.stdout).toMatch(
    /violates linearizable on purpose.*\nholds +\S+history.jsonl: .*, violated as expected\n$/,
  );
  rmSync(join(path, "plan.json"));
  expect(await run(["check", path])).toBe(1);
});

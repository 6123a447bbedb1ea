import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runMerge } from "../../../reports/cli/merge-command.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { rewriteReport } from "../../../reports/files/rewrite-report.ts";
import { parsePlan, planFileText, serialisePlan, toStored } from "../../../scenarios/plan/plan-format.ts";
import { toolVersion } from "../../../scenarios/version.ts";
import { noteOnDigest } from "../../../sim/search/read-plan.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

/** Release 0.1.0 wrote this file. */
const oldFile = join(import.meta.dirname, "../../sim/linux/released/plans/3/folder-power-loss.json");
const { plan } = readPlanFile(oldFile);

test("a plan is the same whether or not its file names a release", () => {
  expect(readPlanFile(oldFile).tool).toBeUndefined();
  const written = readPlanFile(temporaryFolder({ "plan.json": planFileText(plan) }));
  expect([written.tool, JSON.stringify(written.plan)]).toEqual([toolVersion, JSON.stringify(plan)]);
});

test("the refusal of another release's plan names both releases", () => {
  const error = expect.stringContaining(`(faultline 9.0.0 wrote this file, and this is ${toolVersion})`);
  expect(parsePlan(JSON.stringify({ ...toStored(plan), tool: "faultline 9.0.0", novelty: 1 }))).toEqual({
    ok: false,
    error,
  });
});

test("a replay names both releases only if it differs", () => {
  expect(noteOnDigest(oldFile, readPlanFile(oldFile).recorded)).toBeUndefined();
  expect(noteOnDigest(oldFile, { digest: "0" })).toContain(`faultline 0.1.0 recorded it, and this is ${toolVersion}`);
});

test("a replay with another digest names another release of Node", () => {
  const recorded = { ...plan, digest: "1" };
  const fileOn = (node?: string) => temporaryFolder({ "plan.json": planFileText(recorded, node) });
  const both = `the plan ran on Node 18.0.0, and this is Node ${process.versions.node}`;
  expect(noteOnDigest(fileOn("18.0.0"), { digest: "0" })).toContain(both);
  expect(noteOnDigest(fileOn("18.0.0"), { digest: "1" })).toBeUndefined();
  for (const node of [process.versions.node, undefined])
    expect(noteOnDigest(fileOn(node), { digest: "0" })).not.toContain("Node");
  expect(JSON.stringify(readPlanFile(fileOn("18.0.0")).plan)).toBe(JSON.stringify(plan));
  expect(parsePlan(JSON.stringify({ ...toStored(plan), node: 18 }))).toEqual({
    ok: false,
    error: expect.stringContaining("node"),
  });
});

const withNode = (each: typeof plan): string => planFileText(each, "26.0.0");

test.each([serialisePlan, planFileText, withNode])(
  "a release's name is no part of the size of a known plan (%#)",
  (textOf) => {
    const folder = temporaryFolder({ "a/plan.json": textOf({ ...plan, seed: 10 }) });
    const known = new KnownFailures(folder);
    known.offer("a", { ...plan, seed: 11 });
    expect(readdirSync(join(folder, "a"))).toEqual(["plan.json"]);
    known.offer("a", plan);
    expect(known.planOf("a")).toEqual(plan);
  },
);

test("results name the release that made them, and merge refuses a mixture", async () => {
  const out = temporaryFolder();
  const read = (name: string): string => readFileSync(join(out, name), "utf8");
  const age = (name: string): void =>
    writeFileSync(join(out, name), read(name).replaceAll(toolVersion, "faultline 0.1.0"));
  for (const shard of ["1/2", "2/2"]) {
    const words = `sim --scope raft --seeds 2 --jobs 1 --json --shard ${shard} --out`.split(" ");
    expect(JSON.parse((await printedBy(() => run([...words, out]))).stdout)).toMatchObject({ tool: toolVersion });
  }
  const merge = () => printedBy(() => runMerge([out, "--json", "--out", out]));
  expect(JSON.parse((await merge()).stdout)).toMatchObject({ tool: toolVersion });
  for (const name of ["raft-1/plan.json", "raft-1/report.html", "overview.html", "junit.xml"])
    expect(read(name), name).toContain(name.endsWith("html") ? `Written by ${toolVersion}` : `"${toolVersion}"`);
  expect(readPlanFile(join(out, "raft-1")).node).toBe(process.versions.node);

  age("raft-1/verdict.json");
  rewriteReport(join(out, "raft-1"), "");
  expect(read("raft-1/junit.xml")).toContain('name="tool" value="faultline 0.1.0"');

  age("shard-2-of-2.json");
  expect(await merge()).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(`from faultline 0.1.0, and .* from ${toolVersion}`),
  });
});

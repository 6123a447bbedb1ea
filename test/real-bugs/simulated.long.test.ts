/*
 * Replays the shrunk plans of etcd's bugs. The first run on a machine compiles each release that they name.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { realBugs } from "../../scenarios/verdict/signature/etcd-bugs.ts";
import { findingsOf } from "../../scenarios/verdict/signature/signatures.ts";
import { withPresentBuilds } from "../../sim/targets/guest-targets.ts";
import { guestScope } from "../../sim/targets/scope.ts";
import { printedBy } from "../kit/printed.ts";
import { run } from "../kit/run-command.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";
import { expectTrueSteps } from "../worlds/true-steps.ts";

const noGo = whyNoGo();
const folder = join(import.meta.dirname, "simulated");
const repaired = "etcd@3.7.5";
/** Each seed schedules the goroutines differently. */
const variations = 5;

const planOn = async (file: string, target?: string) =>
  (await withPresentBuilds(readPlanFile(join(folder, file)).plan, target)) as Plan;

/** Also checks the report of the run. */
async function causesOf(file: string): Promise<string[]> {
  const result = await guestScope.explain(await planOn(file));
  expectTrueSteps(result, file);
  return findingsOf(result).map(({ cause }) => cause);
}

describe.skipIf(noGo !== undefined)(`the kept plans${noGo === undefined ? "" : `: ${noGo}`}`, () => {
  const files = readdirSync(folder);
  beforeAll(async () => {
    for (const file of files) await planOn(file).then(() => planOn(file, repaired));
  }, 4 * buildMsMax);

  test.each([
    ["old-snapshot-record.json", /^members-stay-up: failed to read WAL/],
    ["closed-backend.json", /^members-stay-up: .*nil pointer dereference at bbolt/],
    ["unapplied-entries.json", /^members-stay-up: panic: error scanning unapplied entries/],
    ["early-progress.json", /^watch: watch-gap before a progress notification$/],
    ["late-header.json", /^watch: watch-before-start$/],
    ["false-corruption.json", /^progress: no-progress/],
    ["negative-lease.json", /^linearizable: revision-claimed-twice /],
  ])("%s shows its bug", async (file, cause) => {
    expect(await causesOf(file)).toContainEqual(expect.stringMatching(cause));
  });

  describe.each(files.filter((file) => /^\d/.test(file)))("%s", (file) => {
    const bugs = realBugs.filter(({ issue }) => issue === Number.parseInt(file, 10));

    test("shows its bug", async () => {
      const causes = await causesOf(file);
      expect(
        causes.filter((cause) => bugs.some((bug) => bug.cause.test(cause))),
        causes.join("\n"),
      ).not.toEqual([]);
    });

    // No release repairs an open bug.
    if (bugs.every(({ fixedIn }) => fixedIn.length === 0)) return;

    test(`holds in ${variations} variations on ${repaired}`, async () => {
      const plan = await planOn(file, repaired);
      const seeds = Array.from({ length: variations }, (_, step) => plan.seed + step);
      for (const seed of seeds) expect((await guestScope.run({ ...plan, seed })).verdict, `${seed}`).toBe("holds");
    });
  });

  test("a shrunk failure is tried on real processes, and its report has the result", {
    timeout: buildMsMax,
  }, async () => {
    const out = temporaryFolder();
    const flags = ["--seed", "1", "--target", "etcd@3.5.2", "--shrink-s", "1", "--out", out];
    const { stdout } = await printedBy(() => run(["sim", "watch-edges", ...flags]));
    expect(stdout).toMatch(/^note +real processes/m);
    expect(readFileSync(join(out, "watch-edges-1-etcd-3.5.2", "report.html"), "utf8")).toContain("<b>As a drill</b>");
  });
});

/*
 * Exact replay: the kept plans of one release of etcd have the same digests on every machine. `.ci/run` runs this file.
 * FAULTLINE_REWRITE=1 records the digests again.
 */

import assert from "node:assert";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { buildsIn } from "../../scenarios/plan/plan.ts";
import { buildsOfTarget } from "../../sim/targets/etcd/etcd-builds.ts";
import { printedBy } from "../kit/printed.ts";
import { run } from "../kit/run-command.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";
import { root } from "../tidy/sources.ts";
import { expectTrueReportsIn } from "../worlds/true-steps.ts";

const release = "3.7.5";
const folder = join(import.meta.dirname, "simulated");
const digestsFile = join(import.meta.dirname, "digests.json");
const recorded: { [file: string]: string } = JSON.parse(readFileSync(digestsFile, "utf8"));
const noGo = whyNoGo();

const files = readdirSync(folder).filter((file) => {
  const { plan } = readPlanFile(join(folder, file));
  return isGuestPlan(plan) && buildsIn(plan).every(({ source }) => source === release);
});

describe.skipIf(noGo !== undefined)(`on etcd ${release}${noGo === undefined ? "" : `: ${noGo}`}`, () => {
  beforeAll(async () => void (await buildsOfTarget(`etcd@${release}`)), buildMsMax);

  test.each(files)("%s replays with its recorded digest, and has a true report", async (file) => {
    const out = temporaryFolder();
    const words = ["replay", join(folder, file), "--json", "--no-shrink", "--out", out];
    const { stdout, stderr } = await printedBy(() => run(words));
    const { digest }: { digest: string } = JSON.parse(stdout);
    if (process.env["FAULTLINE_REWRITE"] === "1") {
      recorded[file] = digest;
      writeFileSync(digestsFile, `${JSON.stringify(recorded, undefined, 2)}\n`);
    }
    expect(digest, stderr).toBe(recorded[file]);
    expect(expectTrueReportsIn(out), stderr).toBe(1);
  });

  test("the README shows the steps that its replay prints", async () => {
    const readme = readFileSync(join(root, "README.md"), "utf8");
    const [, plan, steps] = /`npx faultline replay (\S+)`.*?^```text\n(.+?)^```/ms.exec(readme) ?? [];
    assert(plan !== undefined && steps !== undefined, "the README shows no replay");
    const { stdout } = await printedBy(() => run(["replay", join(root, plan), "--out", temporaryFolder()]));
    expect(stdout).toContain(steps);
  });
});

test("each recorded digest belongs to a kept plan", () => {
  expect(Object.keys(recorded).sort()).toEqual(files.toSorted());
});

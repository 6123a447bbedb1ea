/*
 * Plans of a native store and of a folder, which earlier releases wrote, have their recorded digests on the present
 * machine. `.ci/run` runs this file.
 */
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { readPlan } from "../../../sim/search/read-plan.ts";
import { withPresentBuilds } from "../../../sim/targets/guest-targets.ts";
import { scopeOf } from "../../../sim/targets/scope-of-plan.ts";
import { nativeBuildsOf } from "../../../sim/targets/store/store-builds.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../go/go.ts";
import { whyNotNative, whyNotOn } from "./native.ts";
import { expectRecordedDigest, releasedPath } from "./released-plans.ts";

const storeFile = join(import.meta.dirname, "released/store.mjs");

/** The commands are copies of one static program, so the run uses no file of this computer. */
async function folderTarget(): Promise<string> {
  const [build = expect.unreachable("one package gives one build")] = await nativeBuildsOf(storeFile, {
    released: ".",
  });
  const folder = join(temporaryFolder(), "commands");
  mkdirSync(folder);
  for (const name of ["first_create", "singleton_driver_save", "eventually_whole"])
    copyFileSync(build.path, join(folder, name));
  return `${folder}:PATH=/bin`;
}

test.for([
  ["1/store-2", "holds"],
  ["3/store-1", "holds"],
  ["3/folder-power-loss", "violated"],
  ["3/folder-full-disk", "violated"],
  ["6/store-2", "holds"],
] as const)("%s repeats its digest", { timeout: buildMsMax }, async ([name, verdict], { skip }) => {
  const reason = whyNotNative() ?? whyNotOn("x86-64") ?? whyNoGo();
  skip(reason !== undefined, reason);
  vi.stubEnv("CGO_ENABLED", "0");
  onTestFinished(() => void vi.unstubAllEnvs());
  const path = releasedPath(name);
  const plan = await withPresentBuilds(readPlan(path), name.includes("folder") ? await folderTarget() : storeFile);
  const result = await scopeOf(plan).run(plan, defaultMode);
  expect(result.verdict).toBe(verdict);
  expectRecordedDigest(name, result.digest);
});

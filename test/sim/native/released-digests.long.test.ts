/*
 * Plans of a native store and of a folder keep the digests that a release has recorded in them.
 * `.ci/run` runs this file. Never record these digests again: a change of the simulator needs a new machine.
 */
import { copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { nativeBuildsOf } from "../../../sim/campaign/store-builds.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../guest/go.ts";
import { whyNotNative, whyNotOn } from "./native.ts";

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
  { machine: 1, name: "store-2", verdict: "holds" },
  { machine: 2, name: "store-2", verdict: "holds" },
  { machine: 3, name: "store-1", verdict: "holds" },
  { machine: 3, name: "store-2", verdict: "holds" },
  { machine: 3, name: "folder-power-loss", verdict: "violated" },
  { machine: 3, name: "folder-full-disk", verdict: "violated" },
  { machine: 4, name: "store-2", verdict: "holds" },
  { machine: 5, name: "store-2", verdict: "holds" },
  { machine: 6, name: "store-2", verdict: "holds" },
])(
  "on machine $machine, $name replays with its recorded digest",
  { timeout: buildMsMax },
  async ({ machine, name, verdict }, { skip }) => {
    const reason = whyNotNative() ?? whyNotOn("x86-64") ?? whyNoGo();
    skip(reason !== undefined, reason);
    vi.stubEnv("CGO_ENABLED", "0");
    onTestFinished(() => void vi.unstubAllEnvs());
    const path = join(import.meta.dirname, `released/plans/${machine}/${name}.json`);
    const { machine: planned, digest, folder } = JSON.parse(readFileSync(path, "utf8"));
    const target = folder === undefined ? storeFile : await folderTarget();
    const words = ["replay", path, "--target", target, "--json", "--out", temporaryFolder()];
    const { stdout, stderr } = await printedBy(() => run(words));
    expect([planned, digest]).toEqual([machine, expect.stringMatching(/^[\da-f]{16}$/)]);
    expect(JSON.parse(stdout), stderr).toMatchObject({ digest, verdict });
  },
);

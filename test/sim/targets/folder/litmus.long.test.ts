/*
 * Small programs with one bad state each. The default search must find that state exactly if a real ext4 can leave it.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes, searched } from "./folders.ts";

const folder = join(import.meta.dirname, "litmus");
const good = [
  ...["safe-replace", "safe-append", "new-file-synced", "name-order"],
  ...["short-and-removed", "replace-by-nothing", "sync-of-renamed-file"],
];
const bad = [
  ...["create-rename", "no-directory-sync", "append-then-remove", "commit-record", "replace-quickly"],
  ...["replace-reserved", "replace-reused", "zero-tail", "zero-page", "sync-of-other-file", "mode"],
  ...["datasync-of-renamed-file", "two-appends", "two-overwrites", "torn-append", "torn-overwrite", "lost-middle"],
  "rewrite-then-remove",
];
const cases = [...good.map((name) => [name, "good"] as const), ...bad.map((name) => [name, "bad"] as const)];
/** On a real disk, a race between a write-back and a commit decides these. */
const races = ["replace-quickly", "rewrite-then-remove"];

const lack = whyNotNative();
describe.skipIf(lack).each([1, 2, 3, 4])(`the simulator with seed %i${lack ? ` (${lack})` : ""}`, (seed) => {
  const expectState = async (name: string, state: string, fileSystem: "ext4" | "posix"): Promise<void> => {
    const options = { seeds: { from: seed, to: seed }, fileSystem };
    const { verdict, causes } = await searched(`${folder}:CASE=${name},${onlyCrashes}`, options);
    const isFound = causes.some((cause) => cause.includes("the bad state, after a power loss"));
    expect([verdict, isFound]).toEqual(state === "bad" ? ["violated", true] : ["holds", false]);
  };
  test.each(cases)("%s is %s", (name, state) => expectState(name, state, "ext4"));
  test("name-order is bad under posix", () => expectState("name-order", "bad", "posix"));
});

function whyNoExt4(): string | undefined {
  if (process.getuid?.() !== 0 || process.arch !== "x64") return "needs root on x86-64";
  if (!existsSync("/dev/loop-control")) return "needs loop devices";
  const { status } = spawnSync("unshare", ["--mount", "sh", "-c", "command -v mkfs.ext4 && command -v perl"]);
  return status === 0 ? undefined : "needs a mount namespace, mkfs.ext4 and perl";
}

const noExt4 = whyNoExt4();
describe.skipIf(noExt4)(`a real ext4${noExt4 ? ` (${noExt4})` : ""}`, () => {
  test.each(cases.filter(([name]) => !races.includes(name)))("%s is %s", (name, state) => {
    const words = ["--mount", "sh", "-e", join(folder, "helper_real_ext4"), name];
    expect(execFileSync("unshare", words, { encoding: "utf8" })).toBe(`${state}\n`);
  });
});

/*
 * `faultline init`, and what the simulator makes of its files.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { init as runInit } from "../../../../chaos/cli/index.ts";
import { builtProgram } from "../../../kit/build.ts";
import { printedBy } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes, searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";

const init = (...words: string[]) => printedBy(() => runInit(words));
const lack = whyNotNative();

test.skipIf(lack)(`the first folder holds, and fails without its marked line${lack ? ` (${lack})` : ""}`, async () => {
  const folder = join(temporaryFolder(), "tests/crash");
  expect(await init(folder)).toMatchObject({ code: 0, stdout: expect.stringContaining(`sim --target ${folder}\n`) });
  expect((await searched(folder)).verdict).toBe("holds");
  const driver = join(folder, "singleton_driver_count");
  writeFileSync(driver, readFileSync(driver, "utf8").replace(/# Remove the next line.*\n.*/, ""));
  const { causes } = await searched(`${folder}:${onlyCrashes}`);
  expect(causes).toEqual([expect.stringContaining("a saved count is lost, after a power loss")]);
});

test.skipIf(lack)("each signature has its own directories, for its first three runs", () => {
  const complaint = 'chk("a quoted message with more than forty characters")';
  const folder = folderWith({
    first_a: "echo 0 >f",
    singleton_driver_a: ": >f; : >a; : >b; : >c; echo 1 >f",
    eventually_a: `[ -s f ] || { echo '${complaint}'; exit 1; }`,
  });
  const cwd = temporaryFolder();
  // With --verify, each crash gets a run, also if its failure is already known.
  const flags = ["--verify", "--jobs", "1", "--drills", "0", "--no-shrink", "--out", "out"];
  const words = [builtProgram, "sim", "--target", `${folder}:except=failedWrite+failedSync+fullDisk`, ...flags];
  const { status, stdout } = spawnSync(process.execPath, words, { cwd, encoding: "utf8" });
  expect([status, stdout]).toEqual([1, expect.stringContaining(`prints: ${complaint}`)]);
  const faults = readdirSync(join(cwd, "out"))
    .filter((name) => name.startsWith("folder-faults"))
    .map((name) => /"by": ?"(\w+)"/.exec(readFileSync(join(cwd, "out", name, "plan.json"), "utf8"))?.[1]);
  expect(faults.sort()).toEqual(["kill", "kill", "kill", "powerLoss", "powerLoss", "powerLoss"]);
});

test("the first store file says what to fill in", async () => {
  const file = join(temporaryFolder(), "kv.ts");
  expect((await init(file)).code).toBe(0);
  // A store file needs a process of its own.
  const words = [builtProgram, "sim", "--search-runs", "10", "--target", file];
  const { status, stderr } = spawnSync(process.execPath, words, { cwd: temporaryFolder(), encoding: "utf8" });
  expect([status, stderr]).toEqual([2, expect.stringContaining("fill in the command of your server")]);
});

test.each([
  ["kv.ts", "exists already"],
  ["link.ts", "exists already"],
  [".", "exists already"],
  ["kv.ts/below", "cannot write"],
  ["kv.js", "ends in .ts"],
  ["a:b", "a colon"],
])("init refuses the name %s, and changes nothing", async (name, problem) => {
  const folder = temporaryFolder({ "kv.ts": "mine" });
  symlinkSync("missing", join(folder, "link.ts"));
  expect(await init(join(folder, name))).toMatchObject({ code: 2, stderr: expect.stringContaining(problem) });
  expect(readdirSync(folder).sort()).toEqual(["kv.ts", "link.ts"]);
  expect(readFileSync(join(folder, "kv.ts"), "utf8")).toBe("mine");
});

test("init refuses --services for a store file", async () => {
  const printed = await init("--services", join(temporaryFolder(), "kv.ts"));
  expect(printed).toMatchObject({ code: 2, stderr: expect.stringContaining("--services writes a folder") });
});

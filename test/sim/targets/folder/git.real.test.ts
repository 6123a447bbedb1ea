/*
 * The example of git, from the command line to the damaged files. examples.long.test.ts searches its safe setting.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { loadBundled } from "../../../../reports/host/bundles.ts";
import { printedBy } from "../../../kit/printed.ts";
import { runAmong } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes } from "./folders.ts";

const bundled = await loadBundled("sim", () => import("../../../../sim/cli/index.ts"));

const target = `${join(import.meta.dirname, "../../../../sim/examples/git")}:${onlyCrashes}`;
const faultline = (...args: string[]) => printedBy(() => runAmong(bundled, args));

const lack = whyNotNative();
describe.skipIf(lack)(`git${lack ? ` (${lack})` : ""}`, () => {
  test("loses its history in a power loss, and a replay writes out the damage", async () => {
    const out = temporaryFolder({});
    const found = await faultline("sim", "--target", target, "--no-keep-going", "--jobs", "1", "--out", out);
    expect([found.stdout, found.code]).toEqual([
      expect.stringMatching(/objects\/\S+ loses the new bytes 0-\d+.*, because no fsync/),
      1,
    ]);
    const plan = `${/\S+shrunk\.json/.exec(found.stdout)}`;
    const page = readFileSync(join(plan, "../report.html"), "utf8");
    expect(`${found.stdout}${page}`.match(/: 0 calls|version unknown|id="latency"|<dt>calls/g)).toBeNull();
    const replayed = await faultline("replay", plan, "--out", out);
    expect([replayed.stdout, replayed.code]).toEqual([
      expect.stringContaining(`digest ${JSON.parse(readFileSync(plan, "utf8")).digest}`),
      1,
    ]);
    await faultline("replay", plan, "--files", join(out, "damaged"));
    const { stderr } = spawnSync("git", ["-C", join(out, "damaged/test/data/diary"), "log", "--patch"], {
      encoding: "utf8",
    });
    expect(stderr).toMatch(/your current branch appears to be broken/);
  });
});

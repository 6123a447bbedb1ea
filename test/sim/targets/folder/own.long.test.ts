/*
 * Faultline's own writers of files, with a fault at every point, on a disk that keeps only what POSIX promises. A search
 * holds only if its checks fail on destroyed data.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes, searched } from "./folders.ts";

const lack = whyNotNative();
describe.skipIf(lack)(`with a fault at every point${lack ? ` (${lack})` : ""}`, { timeout: 1_800_000 }, () => {
  test.each([
    ["a folder of --known keeps its smallest plan", "known"],
    ["the first start of a member makes its new directories durable", `first-start:${onlyCrashes}`],
    // The recoveries have hundreds of points, and each fault there costs several starts of Node.
    ["etcdutl snapshot restore leaves a whole member or none", "restore:except=recovery"],
  ])("%s", async (_rule, target) => {
    const { verdict, causes, doubts } = await searched(join(import.meta.dirname, "own", target), {
      fileSystem: "posix",
    });
    expect([verdict, ...causes, ...doubts]).toEqual(["holds"]);
  });
});

/*
 * Each check as WebAssembly and as a native guest, and whom the check majority blames.
 */
import { describe, expect, test } from "vitest";
import { buildMsMax, whyNoGo } from "../../sim/guest/go.ts";
import { whyNotNative } from "../../sim/native/native.ts";
import { testEachCheckIn, testRestartsIn } from "./matrix.ts";
import { restartOf, runIn } from "./runs.ts";

const noGo = whyNoGo();
const notNative = noGo ?? whyNotNative();

describe.skipIf(notNative)(`as a native guest${notNative ? ` (${notNative})` : ""}`, { timeout: buildMsMax }, () => {
  testEachCheckIn("native");
});

describe.skipIf(noGo)(`as WebAssembly${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  testEachCheckIn("wasm");
  testRestartsIn("wasm");

  test("majority is not tested if the file has no write for it", async () => {
    const { untested } = await runIn("wasm", { audits: ["majority"], settings: { workload: "single-model" } });
    expect(untested).toContainEqual(
      expect.objectContaining({ name: "majority", reason: expect.stringMatching(/needs a write/) }),
    );
  });

  test.each([
    [{ follower: "helps" }, "holds", false],
    [{ follower: "stops-helping" }, "violated", false],
    [{ follower: "stops-helping", order: "pings-all" }, "violated", false],
    [{ follower: "helps", order: "fixed" }, "holds", true],
  ])("a cluster with %j: %s; the client is blamed: %s", async (settings, expected, isOfClient) => {
    const { verdict, untested, checks } = await runIn("wasm", {
      settings,
      faults: restartOf("n2"),
      audits: ["majority"],
    });
    expect(JSON.stringify(checks).includes("add isReady if a node votes only later")).toBe(expected === "violated");
    expect([verdict, untested?.some(({ name, isLasting }) => name === "failover" && isLasting)]).toEqual([
      expected,
      isOfClient,
    ]);
  });
});

/*
 * Each check in a drill. A broken subject may use up a time limit in real time.
 */
import { describe, expect, test } from "vitest";
import { buildMsMax, whyNoGo } from "../../sim/go/go.ts";
import { testEachCheckIn, testRestartsIn } from "./matrix.ts";
import { restartOf, runIn } from "./runs.ts";

const noGo = whyNoGo();

describe.skipIf(noGo)(`in a drill${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  testEachCheckIn("drill");
  testRestartsIn("drill");

  test.each([
    [{ follower: "stops-helping" }, "violated", undefined],
    [{ follower: "never-helps" }, "violated", undefined],
    [{ follower: "never-helps", nodes: "5" }, "holds", expect.stringContaining("only some majorities")],
    [{ follower: "helps", order: "fixed" }, "holds", expect.stringContaining("went to a node that was paused")],
  ])("a cluster with %j: %s", async (settings, expected, reason) => {
    const { verdict, untested } = await runIn("drill", { settings, faults: restartOf("n2"), audits: ["majority"] });
    expect([verdict, untested?.find(({ name }) => name === "failover")?.reason]).toEqual([expected, reason]);
  });
});

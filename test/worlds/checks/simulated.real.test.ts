/*
 * Each check as WebAssembly and as a native guest, and whom the check majority blames.
 */
import { describe, expect, test } from "vitest";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { buildMsMax, whyNoGo } from "../../sim/go/go.ts";
import { whyNotNative } from "../../sim/linux/native.ts";
import { excludableNames, rowNames, testEachCheckIn, testExceptionsOf, testRestartsIn } from "./matrix.ts";
import { restartOf, runIn, targetOf } from "./runs.ts";

const noGo = whyNoGo();
const notNative = noGo ?? whyNotNative();

/** These checks depend on the disk, the processes or the logs of their world. The worlds share the code of the others. */
const ofWorld = ["durable", "members-stay-up", "assertions", "member-logs", "shutdowns", "idle", "leaks", "commands"];
/** A check of the history, an audit, and the two checks that see runtime errors. */
const ofExceptions = ["linearizable", "majority", "members-stay-up", "shutdowns"];

function someOrAll(some: readonly string[], all: readonly string[]): readonly string[] {
  const ordered = [...new Set([...some, ...all])];
  return ordered.slice(0, repetitions({ short: some.length, full: ordered.length }));
}

describe.skipIf(notNative)(`as a native guest${notNative ? ` (${notNative})` : ""}`, { timeout: buildMsMax }, () => {
  testEachCheckIn("native", someOrAll(ofWorld, rowNames));
});

describe.skipIf(noGo)(`as WebAssembly${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  testEachCheckIn("wasm");
  testExceptionsOf(someOrAll(ofExceptions, excludableNames));
  testRestartsIn("wasm");

  test("a node that may exit must stay up after the faults", async () => {
    const { checks } = await runIn("wasm", { settings: { flaw: "flaps", except: "exits" } });
    expect(checks).toContainEqual(expect.objectContaining({ name: "members-stay-up", verdict: "violated" }));
  });

  test("a goroutine that polls since a restart violates idle", async () => {
    const { checks } = await runIn("wasm", { audits: ["idle"], settings: { flaw: "polls" } });
    expect(checks.find(({ name }) => name === "idle")?.detail).toMatch(/polls or computes/);
  });

  test("a long outage shows a leader that gives up a follower after a minute", async () => {
    const guest = await guestOfTarget(targetOf({ flaw: "evicts", follower: "helps" }), "wasm");
    const { planOf, searched } = subjectOf(guest ?? expect.unreachable("a store is a guest"));
    const { checks } = await guestScope.run(planOf(searched, 10));
    expect(checks.find(({ name }) => name === "majority")?.detail).toMatch(/n1 does not help the leader/);
  });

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

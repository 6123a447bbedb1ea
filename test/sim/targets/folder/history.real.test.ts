/*
 * Searches of folders with a history, and of services whose checks may have nothing to look for.
 */
import { describe, expect, test } from "vitest";
import { whyNotNative } from "../../linux/native.ts";
import { onlyCrashes, searched } from "./folders.ts";
import { orderService, recordedOrderService, setOfFiles } from "./history-folders.ts";

const lack = whyNotNative();
describe.skipIf(lack)(`a simulated folder${lack ? ` (${lack})` : ""}`, () => {
  test("is violated by its history alone, and shows the calls around the fault", async () => {
    const { causes, doubts, finished } = await searched(`${setOfFiles()}:${onlyCrashes}`);
    expect([...causes, ...doubts]).toEqual(["history: set-lost: set, after a power loss"]);
    const steps = finished.flatMap(({ result }) => result.story ?? []).map(({ text }) => text);
    expect(steps.join()).toMatch(
      /add\(2\) → 2 \(line 3 of \/notes\/history.jsonl\).*loses power.*read\(\) → \[1\] \(line 5 /,
    );
  });

  test("holds by its history alone, also if its checks are repeated", async () => {
    const { verdict, causes, doubts } = await searched(
      `${setOfFiles()}:SYNC=sync,except=failedWrite+failedSync+fullDisk`,
    );
    expect([verdict, ...causes, ...doubts]).toEqual(["holds"]);
  });

  test("has no check that can fail if its history is ignored", async () => {
    const { doubts } = await searched(`${setOfFiles()}:workload=none`, { runsMax: 1 });
    expect(doubts).toEqual([expect.stringContaining("so they cannot fail")]);
  });

  test.each(["", "yes"])("warns of a history only if it lacks a last read: READS=%s", async (reads) => {
    const { untested } = await searched(`${recordedOrderService()}:READS=${reads}`, { hasBudget: true, runsMax: 1 });
    expect(untested.some(({ reason }) => reason.startsWith("no check was seen to fail"))).toBe(reads === "");
  });

  test.each(["", "yes"])("says that no check was seen to fail only without a success: REFUSES=%s", async (refuses) => {
    const { verdict, untested } = await searched(`${orderService()}:REFUSES=${refuses}`, {
      hasBudget: true,
      runsMax: 1,
    });
    const isSaid = untested.some(({ reason }) => reason.startsWith("no check was seen to fail"));
    expect([verdict, isSaid]).toEqual(["holds", refuses === "yes"]);
  });
});

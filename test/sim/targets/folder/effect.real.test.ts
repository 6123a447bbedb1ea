/*
 * The report of a real run with services: its steps, its arrows and its lanes.
 */

import { expect, test, vi } from "vitest";
import { shownHistoryOf } from "../../../../reports/explain/history/shown-history.ts";
import { timelineOf } from "../../../../reports/explain/history/timeline.ts";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import { runEventsOf } from "../../../../reports/page/diagram/events.ts";
import { pageOf } from "../../../../reports/page/page.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { GuestWorld } from "../../../../sim/world/world.ts";
import { whyNotNative } from "../../linux/native.ts";
import { searched } from "./folders.ts";

const lack = whyNotNative();

test.skipIf(lack)(`a report shows the second charge, and the end of a pause${lack ? ` (${lack})` : ""}`, async () => {
  const target = "./sim/examples/payment";
  const subject = subjectOf((await guestOfTarget(target)) ?? expect.unreachable());
  const plan = subject.complete(baselinesOf(readTestFolder(target), 1)[0] ?? expect.unreachable());
  const run = await guestScope.explain(
    withCommands(plan, { pointFaults: [{ by: "pause", node: "bank", during: "drivers", point: 6 }] }),
  );
  expect(run.story?.flatMap(({ isExtra, text }) => (isExtra ? text : []))).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^proxy to bank: charge order-1 \(again/),
      expect.stringMatching(/^bank logs: charging the card for order-1 \(again/),
    ]),
  );
  const [diagram = ""] = /<svg [^>]*diagram wide.*?<\/svg>/s.exec(pageOf(run)) ?? [];
  expect(diagram.match(/(?<=class="name[^>]*>)[^<]+/g)).toEqual(["test", "proxy", "bank"]);
  expect(diagram).toMatch(/class="row receive extra"[^>]*><title>proxy→bank charge order-1/);

  const history = shownHistoryOf(run.history);
  const { members, processes } = timelineOf(history, run.checks);
  expect(processes.map(({ label }) => label)).not.toContain("bank");
  expect(members[1]?.spans.map(({ state }) => state)).toEqual(["unseen", "paused", "unseen"]);
  expect(runEventsOf(history).findLast(({ kind }) => kind === "state")).toMatchObject({ lane: "bank", text: "runs" });
});

test.skipIf(lack)(
  `one run precedes the first fault, and one explains its finding${lack ? ` (${lack})` : ""}`,
  async () => {
    const starts = vi.spyOn(GuestWorld.prototype, "start");
    // The second seller of this example works while the check waits, and a long pause needs a control run.
    const { finished } = await searched("./sim/examples/lock", { endsAtViolation: true });
    expect(starts).toHaveBeenCalledTimes(1 + finished.length + 1);
    starts.mockClear();
    const plan = finished.at(-1)?.task.plan ?? expect.unreachable();
    const { story } = await guestScope.explain(plan);
    expect(starts).toHaveBeenCalledTimes(1);
    expect(story).toContainEqual(expect.objectContaining({ isExtra: true, text: expect.stringContaining("sell ben") }));
    starts.mockRestore();
  },
);

import { expect, test } from "vitest";
import { defaultMemberConfig } from "../../../core/index.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { awaitedFaults } from "../../../scenarios/search/generate/awaited-faults.ts";

const config = { ...defaultMemberConfig, tickMs: 30 };

test("a sole member gets no faults of links and no leadership transfer", () => {
  const planned = [at(100).isolate("n1"), at(200).healNetwork(), at(300).transferLeader("n1"), at(400).kill("n1")];
  expect(awaitedFaults(planned, { plannedMs: 5_000, members: 1, config }).faults).toEqual(planned.slice(3));
  expect(awaitedFaults(planned, { plannedMs: 5_000, members: 3, config }).faults).toEqual(planned);
});

test("slow faults lengthen the phase up to its limit, and the plan ends before the first one that does not fit", () => {
  const planned = [100, 300, 500, 700].flatMap((ms) => [at(ms).terminate("n1"), at(ms + 10).restart("all")]);
  expect(awaitedFaults(planned, { plannedMs: 1_000, members: 3, config })).toEqual({
    faults: planned.slice(0, 4),
    faultsMs: 500,
    safetyMs: 3_000,
  });
  expect(awaitedFaults([], { plannedMs: 1_000, members: 3, config })).toEqual({
    faults: [],
    faultsMs: 1_000,
    safetyMs: 1_000,
  });
});

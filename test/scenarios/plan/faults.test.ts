import { expect, test } from "vitest";
import { abilitiesOf, drilledOn, faultShape, isRepair, repairOf } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";

const now = at(0);

test.each([
  [now.kill("leader"), now.restart("all")],
  [now.pause("n1"), now.resume("all")],
  [now.clogLinks("n1"), now.healNetwork()],
  [now.slowDisk("n2", 20), now.mendDisk("n2")],
])("the repair of $fault.fault is a valid fault that only repairs", ({ fault }, { fault: repair }) => {
  expect(repairOf(fault)).toEqual(repair);
  expect(faultShape(repair, "repair")).toBeUndefined();
  expect([isRepair(fault), isRepair(repair)]).toEqual([false, true]);
});

test("the abilities that a fault needs depend on its fields", () => {
  const law = { minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };
  expect(abilitiesOf(now.links(law).fault)).toEqual(["processes"]);
  expect(abilitiesOf(now.links({ ...law, maxDelayMs: 5 }).fault)).toContain("delay");
  expect(abilitiesOf(now.links({ ...law, lossPpm: 5 }).fault)).toContain("loss");
});

test("the targets of a fault are those of the ability that it needs", () => {
  expect([drilledOn("defragment"), drilledOn("flipValue")]).toEqual(["any", "own"]);
});

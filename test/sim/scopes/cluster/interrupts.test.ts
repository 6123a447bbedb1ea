/*
 * Faults that only the simulator makes: interrupts at critical moments, and changes of release.
 */
import { expect, test } from "vitest";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { parsePlan, serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { traceLine } from "../../../../sim/scopes/cluster/trace.ts";
import { World } from "../../../../sim/scopes/cluster/world.ts";
import { quietPlan } from "./quiet-plan.ts";

function ran(...faults: PlannedFault[]): World {
  const world = new World(quietPlan(faults));
  world.run();
  expect([world.broken, world.missing]).toEqual([undefined, []]);
  return world;
}

const faultsOf = ({ recorder }: World, name: string) =>
  recorder.history.filter((event) => event.type === "fault").filter(({ fault }) => fault === name);
const electionsOf = ({ recorder }: World) =>
  recorder.history.filter((event) => event.type === "role").filter(({ role }) => role === "leader");

test("a leader crashes between its appends to two followers, and restarts after the given time", () => {
  const world = ran(at(0).interrupt({ after: "appendSent", by: "kill", forMs: 300 }));
  const end = world.recorder.history.filter((event) => event.type === "life").find(({ event }) => event === "ended");
  expect(end?.detail).toMatch(/^killed after 1 of [2-9] outputs/);
  expect(faultsOf(world, "restart")).toMatchObject([{ atMs: (end?.atMs ?? 0) + 300, members: [end?.member] }]);
});

test("an interrupt counts its moments and waits for its delay", () => {
  const world = ran(
    at(0).interrupt({ after: "leaderElected", count: 2, by: "isolate", delayMs: 7 }),
    at(2_000).kill("leader"),
  );
  const [, second] = electionsOf(world);
  expect(faultsOf(world, "isolate")).toMatchObject([{ atMs: (second?.atMs ?? 0) + 7, members: [second?.member] }]);
});

test("healing cancels an interrupt that waits for its moment or for its delay", () => {
  const world = ran(
    at(0).interrupt({ after: "leaderElected", by: "isolate", delayMs: 8_000 }),
    at(7_900).interrupt({ after: "leaderElected", by: "isolate" }),
    at(7_900).killAll(),
  );
  expect(electionsOf(world)).toHaveLength(2);
  expect(faultsOf(world, "isolate")).toEqual([]);
});

const names = ["n1", "n2", "n3"];
const allTo = (version: string, ms: number) => names.map((name) => at(ms).changeRelease(name, version));
const versionsOf = ({ hosts }: World) => [...new Set(hosts.slice(0, 3).map(({ member }) => member?.clusterVersion))];

test("the cluster version rises only when all members are upgraded", () => {
  expect(versionsOf(ran(...allTo("3.6.0", 0), ...allTo("3.7.0", 3_000).slice(1)))).toEqual(["3.6.0"]);
  expect(versionsOf(ran(...allTo("3.6.0", 0), ...allTo("3.7.0", 3_000)))).toEqual(["3.7.0"]);
});

test("members get a lower release only after a downgrade was enabled", () => {
  const world = ran(
    at(2_000).changeRelease("follower", "3.6.0"),
    at(3_000).enableDowngrade("3.6.0"),
    ...allTo("3.6.0", 6_000),
  );
  expect(faultsOf(world, "changeRelease").map(({ result }) => result)).toEqual(["skipped", "done", "done", "done"]);
  expect(versionsOf(world)).toEqual(["3.6.0"]);
});

test.each([
  ['"appendSent"', '"append"', /faults\[0\]\.fault\.after.*appendSent/],
  ['"self"', '"n9"', /faults\[0\]\.fault\.target.*self/],
  ['"3.6.0"', '"3.6"', /faults\[1\]\.fault\.version.*"3\.6\.0"/],
])("a plan in which %s became %s is refused with place and remedy", (right, wrong, error) => {
  const plan = quietPlan([at(0).interrupt({ after: "appendSent", by: "kill" }), at(1).enableDowngrade("3.6.0")]);
  const text = serialisePlan(plan);
  expect(parsePlan(text)).toEqual({ ok: true, plan });
  expect(parsePlan(text.replace(right, wrong))).toEqual({ ok: false, error: expect.stringMatching(error) });
});

test("a trace describes every event, including the delayed parts of an interrupt", () => {
  const world = new World(quietPlan([at(0).interrupt({ after: "leaderElected", by: "isolate", forMs: 300 })]));
  const lines: string[] = [];
  while (!world.isOver) {
    world.stepEvent();
    if (world.lastEvent !== undefined) lines.push(traceLine(world, world.lastEvent));
  }
  expect(lines.filter((line) => line.endsWith("delayed fault or repair"))).toHaveLength(2);
});

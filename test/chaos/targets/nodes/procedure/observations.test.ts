/*
 * What the drill concludes from its probes during a procedure, and which command lines it takes for one.
 */
import { expect, test } from "vitest";
import { checkPlanOfProcedure, procedureOf } from "../../../../../chaos/cli/drill/procedure-arguments.ts";
import { generateDrill } from "../../../../../chaos/drill/record/drill-plans.ts";
import { Track } from "../../../../../chaos/targets/nodes/observe/track.ts";
import { programOf } from "../../../../../chaos/targets/nodes/procedure/command.ts";
import { outagesOf } from "../../../../../chaos/targets/nodes/procedure/outages.ts";
import { procedureScenarioOf } from "../../../../../chaos/targets/nodes/procedure/plan.ts";
import type { Attempt } from "../../../../../scenarios/run/impact/attempts.ts";

/** Each outage has one miss. */
function trackOf(...outages: readonly (readonly [fromMs: number, toMs?: number])[]): Track {
  const track = new Track();
  for (const [fromMs, toMs] of outages) {
    track.missed({ askedMs: fromMs, atMs: fromMs + 1, isRefusal: true });
    if (toMs !== undefined) track.answered({ askedMs: toMs, atMs: toMs });
  }
  return track;
}

const readAt = (node: string, atMs: number): Attempt => ({
  kind: "read",
  node,
  beganMs: atMs,
  endedMs: atMs,
  isOk: true,
});

test("the outage of a stopped node lasts until it serves", () => {
  const tracks = { runs: trackOf([1_000, 2_000], [9_000]), serves: trackOf([1_100, 3_000], [9_000]) };
  expect(outagesOf("n1", tracks, [])).toEqual([
    { node: "n1", fromMs: 1_000, toMs: 3_000, hasEnded: true },
    { node: "n1", fromMs: 9_000, toMs: 9_001, hasEnded: false },
  ]);
});

test("a node that runs has an outage only if another one serves long before it", () => {
  const tracks = { runs: trackOf(), serves: trackOf([1_000, 5_000]) };
  expect(outagesOf("n1", tracks, [readAt("n2", 900), readAt("n2", 4_500)])).toEqual([]);
  expect(outagesOf("n1", tracks, [readAt("n2", 2_000)])).toMatchObject([{ fromMs: 1_000, toMs: 5_000 }]);
});

test("a read ends the outage of a node whose port has not been probed again", () => {
  const tracks = { runs: trackOf([1_000]), serves: trackOf([1_000, 3_000]) };
  expect(outagesOf("n1", tracks, [readAt("n1", 900), readAt("n1", 3_000)])).toEqual([
    { node: "n1", fromMs: 1_000, toMs: 3_000, hasEnded: true },
  ]);
});

test("an outage before the command is left out", () => {
  const tracks = { runs: trackOf([1_000, 2_000], [5_000, 6_000]), serves: trackOf() };
  expect(outagesOf("n1", tracks, [], 3_000)).toMatchObject([{ fromMs: 5_000 }]);
});

test("one late answer is no outage", () => {
  const runs = new Track();
  runs.missed({ askedMs: 0, atMs: 500, isRefusal: false });
  runs.answered({ askedMs: 0, atMs: 600 });
  expect(outagesOf("n1", { runs, serves: trackOf() }, [])).toEqual([]);
});

const flags = { target: "nodes:staging.yaml", out: "out" };

test("the words after -- are a command, unless they begin with the name of a scenario", () => {
  expect(procedureOf(["--", "sh", "--seeds"], ["sh", "--seeds"], flags)).toEqual(["sh", "--seeds"]);
  expect(procedureOf(["--", "leader-killed", "steady"], ["leader-killed", "steady"], flags)).toBeUndefined();
});

test.each([
  [["leader-killed", "sh"], {}, "leave leader-killed out"],
  [["sh"], { from: ["mine.ts"] }, "leave --from out"],
  [["sh"], { searchS: 5 }, "leave --search-s out"],
  [["sh"], { probe: true }, "leave --probe out"],
  [["sh"], { target: "etcd" }, "faultline drill --target nodes:FILE"],
])("the operands %j with %j are refused with the remedy", (operands, more, remedy) => {
  expect(() => procedureOf(["--", "sh"], operands, { ...flags, ...more })).toThrow(remedy);
});

test.each([
  ["leader-kiled", "neither a scenario nor an executable program"],
  ["sh restart.sh", "-- sh -c 'COMMAND'"],
  [import.meta.filename, "chmod +x"],
])("the program %s is refused with the remedy", (program, remedy) => {
  expect(() => programOf([program])).toThrow(remedy);
});

test("the plan of a procedure needs its command, and no other plan takes one", () => {
  const plan = generateDrill({ ...procedureScenarioOf(3), durationMs: { sim: 1, real: 1 } }, 1);
  expect(() => checkPlanOfProcedure(plan, { ...flags, procedure: ["sh"] })).not.toThrow();
  expect(() => checkPlanOfProcedure(plan, flags)).toThrow("its command after --");
  expect(() => checkPlanOfProcedure({ ...plan, scenario: "steady" }, { ...flags, procedure: ["sh"] })).toThrow(
    "no plan of a procedure",
  );
});

/*
 * Scenarios that run from a test, and what their results say about written faults.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { faultPlan, toHold } from "../../../check.ts";
import { linesOfResets } from "../../../reports/explain/account-text.ts";
import { linesOfRun } from "../../../reports/explain/run-text.ts";
import { shown } from "../../../reports/explain/screen.ts";
import leaderKilled from "../../../scenarios/catalog/crash/leader-killed.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { madeFaults } from "../../../scenarios/history/made-faults.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at, faults, type ScenarioOptions, scenario, workload } from "../../../scenarios/search/authoring/index.ts";
import { writtenPlanOf } from "../../../scenarios/search/authoring/written-plan.ts";
import { accountOfRun } from "../../../scenarios/verdict/account.ts";
import { judge } from "../../../scenarios/verdict/command-verdict.ts";
import { idleWrittenFaults } from "../../../scenarios/verdict/idle-written-faults.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { markGenerated } from "../../../sim/targets/client/properties/generated.ts";
import { type RunScenarioOptions, runScenario, simulate } from "../../../sim.ts";
import { runProperty } from "../../kit/run-property.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

expect.extend({ toHold });

type Faults = NonNullable<ScenarioOptions["faults"]>;
const light = {
  name: "light",
  durationMs: 9_000,
  cluster: { voters: 3, swarm: false },
  workload: workload({ clients: 2, operationsPerSecond: 4 }),
};
const planWith = (planned: Faults) => writtenPlanOf(scenario({ ...light, faults: planned }), 1, planOf);
const hitBy = (history: readonly HistoryEvent[], name: string) =>
  madeFaults(history).flatMap(({ fault, members }) => (fault === name ? members : []));
const warningsOf = (planned: Faults) =>
  runPlan(planWith(planned)).untested?.flatMap(({ name, reason, isWarning }) =>
    isWarning ? `${name}: ${reason}` : [],
  );

test("a built-in scenario has the run that its seed has on the command line", async () => {
  const runs = await runScenario("leader-killed", { seeds: [17] });
  expect(runs).toHold();
  expect(runs.map(({ digest }) => digest)).toEqual([runPlan(planOf(leaderKilled, 17)).digest]);
});

test.each([
  ["kill", "restart", [at(3_000).kill("leader"), at(7_000).restart("leader")]],
  ["damageLog", "restart", [at(3_000).damageLog("leader"), at(7_000).restart("leader")]],
  ["pause", "resume", [at(3_000).pause("leader"), at(7_000).resume("leader")]],
  [
    "restoreDisk",
    "restart",
    [at(2_900).copyDisk("follower", "a"), at(3_000).restoreDisk("a"), at(7_000).restart("follower")],
  ],
])("after %s, a role in %s means the same node", (fault, repair, planned) => {
  const { history, tally, untested = [] } = runPlan(planWith(planned));
  expect(hitBy(history, repair)).toEqual(hitBy(history, fault));
  expect(tally?.longestOutageMs).toBe(4_000);
  expect(untested.filter(({ kind }) => kind === "fault")).toEqual([]);
});

test("a restart finds the leader that a failed sync has ended", () => {
  const { history } = runPlan(
    planWith([at(3_000).failSync("leader", { persistent: false }), at(7_000).restart("leader")]),
  );
  expect(hitBy(history, "restart")).toEqual([hitBy(history, "failSync")[0]]);
});

test.each([
  ["follower", "follower"],
  ["n1", "n2"],
])("forMs ends only its own fault: %s, %s", async (first, second) => {
  const nested = [
    { ...at(3_000).kill(first), forMs: 4_000 },
    { ...at(3_200).kill(second), forMs: 500 },
  ];
  const history = (await runScenario(scenario(light), { faults: nested })).flatMap((run) => run.history);
  const [long, short] = hitBy(history, "kill");
  expect(madeFaults(history).filter(({ fault }) => fault === "restart")).toMatchObject([
    { atMs: 3_700, members: [short] },
    { atMs: 7_000, members: [long] },
  ]);
});

test.each([
  ["restart", at(3_000).kill("n1"), at(3_200).kill("n1")],
  ["healNetwork", at(0).isolate("n1"), at(1).isolate("leader")],
])("the %s of a skipped fault does not end another one", async (repair, made, missed) => {
  const nested = [
    { ...made, forMs: 4_000 },
    { ...missed, forMs: 500 },
  ];
  const history = (await runScenario(scenario(light), { faults: nested })).flatMap((run) => run.history);
  expect(madeFaults(history).filter(({ fault }) => fault === repair)).toMatchObject([{ atMs: made.atMs + 4_000 }]);
});

const wholeCluster = ["n1", "n2", "n3"];
const ownHeal = [at(3_000).isolate("n1"), at(3_700).healNetwork(), at(7_000).healNetwork()];
const timesOf = (repair: string, planned: Faults) =>
  madeFaults(runPlan(planWith(planned)).history).flatMap(({ fault, atMs }) => (fault === repair ? atMs : []));

test.each<[string, string, Faults, number[]]>([
  ["a partition with one side", "healNetwork", [...ownHeal, at(3_500).partition(wholeCluster)], [7_000]],
  ["a skipped cut", "healNetwork", [...ownHeal, at(3_500).cutOneWay({ from: "n2", to: "n2" })], [7_000]],
  ["a partition with two sides", "healNetwork", [...ownHeal, at(3_500).partition(["n2"])], [3_700, 7_000]],
  [
    "a skipped fault that shares it",
    "healNetwork",
    [at(3_000).isolate("n1"), at(3_500).partition(wholeCluster), at(3_700).healNetwork()],
    [3_700],
  ],
  [
    "a second kill",
    "restart",
    [at(3_000).kill("n1"), at(3_500).kill("n1"), at(3_700).restart("n1"), at(7_000).restart("n1")],
    [7_000],
  ],
  [
    "a skipped random fault",
    "restart",
    [at(0).kill("n1"), () => [at(1).kill("leader"), at(2).restart("all")].map((it) => ({ ...it, isRandom: true }))],
    [],
  ],
])("the repair of %s ends another fault only if that is meant", (_, repair, planned, times) => {
  expect(timesOf(repair, planned)).toEqual(times);
});

test("forMs of a partition with one side does not end an isolation", async () => {
  const nested = [
    { ...at(3_000).isolate("n1"), forMs: 4_000 },
    { ...at(3_100).partition(wholeCluster), forMs: 100 },
  ];
  const generated = markGenerated(nested);
  const history = (await runScenario(scenario(light), { faults: generated })).flatMap((run) => run.history);
  expect(madeFaults(history).filter(({ fault }) => fault === "healNetwork")).toMatchObject([{ atMs: 7_000 }]);
});

test("the leader and one follower of five are a minority, so the others elect a leader", () => {
  const faults = [at(3_000).partition(["leader", "follower"])];
  const five = scenario({ ...light, cluster: { voters: 5, swarm: false }, faults });
  const { history, verdict } = runPlan(writtenPlanOf(five, 1, planOf));
  const [minority = [], majority = []] = (madeFaults(history)[0]?.detail ?? "")
    .split(" | ")
    .map((it) => it.slice(1, -1).split(", "));
  const leaders = history.filter((it) => it.type === "role").filter(({ role }) => role === "leader");
  expect([verdict, minority.length, majority.length]).toEqual(["holds", 2, 3]);
  expect(minority[0]).toBe(leaders.findLast(({ atMs }) => atMs < 3_000)?.member);
  expect(majority).toContain(leaders.find(({ atMs }) => atMs > 3_000 && atMs < 9_000)?.member);
});

test("a drift of 0 is no reset of another node's drift", () => {
  expect(warningsOf([at(1).clockDrift("n1", 9), at(2).clockDrift("n2", 0)])).toEqual([
    expect.stringContaining("at 2 ms: its amount is 0"),
  ]);
});

test.each([
  ["one group; give", [at(3_000).partition(["n1", "n2", "n3"])]],
  ["one group; leave", [at(3_000).partition(["leader", "follower", "follower"])]],
  ["is 0; give", [at(3_000).clockJump("n1", 0)]],
  ["is 0; give", [at(3_000).clockDrift("n1", 0)]],
  ["begins; plan", [at(3_000).isolate("n1"), at(3_000).healNetwork()]],
  ["begins; plan", [at(3_000).pause("leader"), at(3_000).resume("leader")]],
])("a run whose only fault breaks nothing is unknown: %s", (text, planned) => {
  const { verdict, tally, untested = [] } = runPlan(planWith(planned));
  expect(tally?.longestOutageMs).toBe(0);
  expect(verdict).toBe("unknown");
  expect(untested.filter(({ isWarning }) => isWarning)).toMatchObject([{ reason: expect.stringContaining(text) }]);
});

test("an interrupt that never fires has a warning, and a reset, a prompt restart and another interrupt have none", () => {
  const useful = [at(1).clockDrift("n1", 9), at(2).clockDrift("n1", 0), at(3).killAll(), at(3).restart("all")];
  const waiting = [9_999, 1].map((count) => at(3_000).interrupt({ after: "appendSent", by: "pause", count }));
  expect(warningsOf([...useful, ...waiting])).toEqual([expect.stringContaining("9999 times; plan it earlier")]);
});

test("an expected violation passes a test, and its lasting absence fails it", async () => {
  const runs = await runScenario("lease-reads-clocks-apart", { seeds: [1] });
  expect(runs).toMatchObject([{ verdict: "violated", failure: undefined }]);
  expect(runs).toHold();
  expect(() => expect(runs).not.toHold()).toThrow("on purpose");
  // `npm start` shows this run, so its read must miss a write of its own key.
  expect(runs[0]?.checks.find(({ meant }) => meant)?.detail).toMatch(/put ("\w+") = .* had returned before .*get \1/);
  const unseen = { verdict: "holds", meant: { wasSeen: false, withinSeeds: 1 } };
  const without = runs.map((run) => ({
    ...run,
    verdict: "holds",
    checks: run.checks.map((it) => (it.meant ? { ...it, ...unseen } : it)),
  }));
  expect(() => expect(without).toHold()).toThrow("expects that linearizable is violated");
});

test("a result says what its totals count, and which reads have the last writes", () => {
  const run = runPlan(planOf(leaderKilled, 17));
  expect(JSON.stringify(linesOfRun(run, undefined))).toMatch(
    /linearizable: 132 operations .* the other calls were refused.*in the last read of each key.*196 calls \(138 answered\).*47 refused, 11 with .*watch 8 ok, 33 failed.*: 196 calls/,
  );
  const { history } = runPlan(planWith([at(1).clockDrift("n1", 9)]));
  expect(shown(linesOfResets(accountOfRun({ history }).account), true)).toEqual([
    expect.stringContaining("reset of clockDrift"),
  ]);
});

test("in a released plan, a restart still goes to the present leader", () => {
  const { isWritten: _, ...plan } = planWith([at(3_000).kill("leader"), at(7_000).restart("leader")]);
  expect(hitBy(runPlan(plan).history, "restart")).toEqual([]);
});

test("each written fault that does nothing has a warning with a remedy, and no random one has", () => {
  const idle = [at(0).powerLoss("leader"), at(1).restart("all"), at(2).healNetwork(), at(3).copyDisk("n1", "a")];
  expect(
    warningsOf([
      ...idle,
      at(4).kill("n1"),
      at(900).kill("n1"),
      at(901).interrupt({ after: "transferStarted", by: "kill" }),
    ]),
  ).toEqual(
    [
      /^powerLoss: it did nothing at 0 ms: no member knows a leader now; plan it later/,
      /^restart: .* 1 ms: there was nothing to repair; plan it after/,
      /^healNetwork: .* 2 ms: there was nothing to repair; plan it after/,
      /^copyDisk: .* 3 ms: .*; add restoreDisk/,
      /^kill: .* 900 ms: it is down already; restart/,
      /^interrupt: .* 901 ms: it waited in vain .*; plan it earlier/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
  expect(warningsOf([at(0).killAll(), faults(["pause"], { quietMs: 500, lengthMs: 500 })])).toEqual([]);
});

test("a run without one of its written faults, or without a named kind, is unknown although others were made", () => {
  const runOf = (...planned: PlannedFault[]) => runPlan(planWith(() => [at(3_000).kill("n1"), ...planned]));
  const missing = (detail: string) => ({ name: "faults", verdict: "unknown", detail: expect.stringContaining(detail) });
  expect(runOf(at(4_000).pause("n1")).checks).toContainEqual(
    expect.objectContaining(missing("the fault pause is missing, because it did nothing at 4000 ms")),
  );
  expect(runOf({ ...at(4_000).pause("n1"), isRandom: true }).checks).toContainEqual(
    expect.objectContaining(missing("no fault of the kind pause took effect")),
  );
  const random = ["n1", "n2"].map((node) => ({ ...at(4_000).pause(node), isRandom: true }));
  for (const planned of [[at(4_000).pause("n2")], [at(4_000).resume("n2")], random])
    expect(runOf(...planned).verdict).toBe("holds");
});

test.each([
  ["cannot have its fault stall", at(100).stall("n1", { byMs: 4, restMs: 100 })],
  ["cannot have its fault shutDown", at(100).shutDown("n1", { withinMs: 500 })],
  ["is not before the end of the fault phase", at(9_000).pause("n1")],
])("a scenario that %s is refused", (text, planned) => {
  expect(() => planWith(() => [at(3_000).kill("n1"), planned])).toThrow(text);
});

test("simulate refuses a fault that the core lacks", async () => {
  const stall = at(100).stall("n1", { byMs: 4, restMs: 100 });
  await expect(simulate({ faults: [stall] }, async () => {})).rejects.toThrow("cannot have the fault stall");
});

test("if all faults miss, only a written plan fails its command or its test", async () => {
  const missing = [at(0).kill("leader")];
  const other = { ...runPlan(planWith([])), scenario: "other" };
  expect(judge({ runs: [other, runPlan(planWith(missing))] }).verdict).toBe("unknown");
  const builtIn = runPlan({ ...planOf(leaderKilled, 17), faults: missing });
  expect([judge({ runs: [builtIn] }).verdict, judge({ runs: [other, builtIn] }).verdict]).toEqual(["unknown", "holds"]);
  expect(await runScenario(scenario(light), { faults: markGenerated(missing) })).toHold();
});

test("a plan of heavy-load that waits only for moments of drills has a fault too", async () => {
  expect(await runScenario("heavy-load", { seeds: [1_753_019] })).toHold();
});

const plans = faultPlan({ kinds: ["crashes", "partitions", "lostDisk"], clients: false, durationMs: 9_000 });

test("generated stale snapshots are restored, and the store holds", async () => {
  const restored: string[] = [];
  for (const generated of await fc.sample(plans, { seed: 1, numRuns: 5 })) {
    const runs = await runScenario(scenario(light), { faults: generated });
    expect(runs).toHold();
    restored.push(...runs.flatMap(({ history }) => hitBy(history, "restoreDisk")));
  }
  expect(restored).not.toEqual([]);
});

test("a stale snapshot shrinks as a whole", async () => {
  const property = fc.property(plans, (plan) => plan.every(({ fault }) => fault.fault !== "restoreDisk"));
  expect((await runProperty(property, { seed: 1 })).counterexample).toMatchObject([
    [at(0).copyDisk("n1", "copy-1"), at(1).restoreDisk("copy-1"), { fault: { fault: "restart", target: "n1" } }],
  ]);
  expect(() => faultPlan({ kinds: ["lostDisk"], members: 2 })).toThrow("give 3 or more");
  expect(() => faultPlan({ kinds: ["lostReply"], clients: false })).toThrow("lostReply has no fault of members");
});

test("a generated plan that breaks Faultline's own store is shrunk", async () => {
  const stale = wholeCluster.flatMap((node) => [at(2_000).copyDisk(node, node), at(6_000).restoreDisk(node)]);
  const [run] = await runScenario(scenario(light), { faults: markGenerated(stale), out: temporaryFolder() });
  expect(run?.failure).toMatch(/shrunk +from \d+ to \d+ parts.*shrunk\.json/s);
});

test.each<[string, RunScenarioOptions, string]>([
  ["leader-kiled", {}, "leader-killed"],
  ["steady", { seeds: [] }, "options.seeds"],
  ["steady", { target: "etcd" }, 'add world: "real"'],
  ["heavy-load", { world: "real" }, 'give "sim"'],
  ["heavy-load", { faults: [] }, "such as steady"],
  ["steady", { faults: [{ atMs: 1, fault: { fault: "compact" } }] }, "clients: false"],
  ["steady", { faults: [at(999_000).kill("n1")] }, "not before the end"],
  ["steady", { faults: [at(1).kill("n9")] }, "n9"],
  ["steady", { faults: [at(1).partition(["leader"], ["leader"])] }, '"leader" is already in a group'],
  ["steady", { faults: [at(1).partition(["leaders"])] }, "leader, follower"],
  ["steady", { faults: [at(1).partition(Array(9).fill("follower"))] }, "9 names and roles"],
])("runScenario refuses %s with %j", (name, options, text) => expect(runScenario(name, options)).rejects.toThrow(text));

test("a clock that was set back by minutes runs again after the faults, so its member catches up", async () => {
  const planned = [at(2_000).clockJump("leader", -300_000), at(2_000).clockJump("follower", -300_000)];
  const watched = workload({ clients: 2, watchers: 3, operationsPerSecond: 10 });
  const chosen = scenario({ ...light, workload: watched, faults: [...planned, at(3_000).isolate("leader")] });
  expect(await runScenario(chosen, { seeds: 3 })).toHold();
});

test.each([
  "n1: './ctl' failed with exit code 2: no such node",
  "n1: './ctl' did not end within 120 s",
  "n1: the command of a fault may still be running",
])("the warning does not blame the plan for: %s", (detail) => {
  const planned = planWith([at(1_000).kill("n1"), at(2_000).restart("n1")]).faults;
  const history = planned.map(
    ({ atMs, fault: { fault } }): HistoryEvent => ({
      type: "fault",
      atMs,
      fault,
      members: ["n1"],
      result: "skipped",
      detail,
    }),
  );
  expect([...idleWrittenFaults(planned, history).values()].map(({ reason }) => reason)).toEqual(
    [1_000, 2_000].map((atMs) => `it did nothing at ${atMs} ms: ${detail}; check that command and its node`),
  );
});

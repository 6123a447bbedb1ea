import { describe, expect, test } from "vitest";
import type { DiskUse } from "../../../scenarios/disk/disk-use.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { concludeFaults, faultEventOf, type Outcome } from "../../../scenarios/run/faults/fault-effect.ts";
import type { ObservedRun, Signs } from "../../../scenarios/run/faults/observed-effect.ts";
import { faultTallyOf } from "../../../scenarios/verdict/fault-tally.ts";
import { Recorder } from "../check/history-kit.ts";

const all = ["a", "b", "c"];
const signsOf = (use: DiskUse = {}, stoppedData = 0): Signs => ({ disks: new Map([["a", use]]), stoppedData });

function made({ fault, atMs }: PlannedFault, members: readonly string[], more: Partial<Outcome> = {}): Outcome {
  return { fault, beganMs: atMs, atMs, result: { members, detail: "" }, ...more };
}

const write = (fromMs: number, untilMs: number, id = 1): readonly HistoryEvent[] =>
  new Recorder().at(fromMs).call(id, { op: "put", key: "k", value: "v" }).at(untilMs).ok(id, 2, { op: "put" }).events;

/** `faults`: "lacking" if other runs can replace this one, and "ignored" if they cannot. */
function conclude(outcomes: readonly Outcome[], run: Partial<ObservedRun> = {}) {
  const history = [
    ...(run.history ?? write(10, 20)),
    ...outcomes.map(({ fault, result, atMs }) => faultEventOf(fault.fault, result, atMs)),
  ];
  const { events, checks } = concludeFaults(outcomes, { signs: signsOf(), isDurable: true, ...run, history });
  const check = checks.find(({ name, verdict }) => name === "faults" && verdict === "unknown");
  return {
    faults: check === undefined ? "tested" : check.lacksEvidence ? "lacking" : "ignored",
    skipped: events.map(({ fault }) => fault),
    made: faultTallyOf([...history, ...events]).made,
  };
}

const tested = { faults: "tested", skipped: [], made: 1 };

describe("while no member runs", () => {
  const outage = [made(at(1_000).killAll(), all), made(at(2_000).restart("all"), all, { beganMs: 1_900 })];
  const paused = [...all.map((name) => made(at(1_000).pause(name), [name])), made(at(2_000).resume("all"), all)];

  test("an acknowledged write proves that the kill was ignored, and no other run can replace this one", () => {
    expect(conclude(outage, { history: write(1_100, 1_110) })).toEqual({
      faults: "ignored",
      skipped: ["killAll"],
      made: 0,
    });
  });

  test.each([
    ["a client that queues its call until the restart", write(1_100, 2_100)],
    ["a member that answers while the others still start", write(1_950, 1_960)],
    ["an answer that was on its way", write(990, 1_010)],
    ["no call at all", write(10, 20)],
    ["a read from a cache", new Recorder().at(1_100).get(1, "k", 1).events],
  ])("%s proves nothing", (_what, history) => {
    expect(conclude(outage, { history })).toEqual(tested);
  });

  test("an outage begins when the last process has ended, and not when its kill is recorded", () => {
    const killed = [made(at(1_000).killAll(), all, { beganMs: 980 }), ...outage.slice(1)];
    const endsAt = (...times: number[]): HistoryEvent[] =>
      all.map((member, n) => ({ type: "life", atMs: times[n] ?? 0, member, event: "ended", detail: "SIGKILL" }));
    expect(conclude(killed, { history: [...write(992, 1_001), ...endsAt(985, 990, 991)] }).faults).toBe("ignored");
    expect(conclude(killed, { history: [...write(992, 1_001), ...endsAt(985, 990, 995)] })).toEqual(tested);
  });

  test("a write proves nothing on nodes that a supervisor may start again", () => {
    expect(conclude(outage, { history: write(1_100, 1_110), signs: undefined })).toEqual(tested);
  });

  test("a pause is ignored only if writes go on for long", () => {
    expect(conclude(paused, { history: write(1_010, 1_020) })).toMatchObject({ faults: "tested" });
    expect(conclude(paused, { history: write(1_800, 1_810) })).toMatchObject({ faults: "ignored", made: 0 });
    const slow = made(at(0).slowDisk("a", 2_000), ["a"]);
    expect(conclude([slow, ...paused], { history: write(1_800, 1_810) })).toMatchObject({ faults: "lacking" });
  });

  test("a repair that ends before the kill is recorded has started the members again", () => {
    const overtaken = [
      made(at(1_050).restart("all"), all),
      made(at(1_100).killAll(), all, { beganMs: 1_000 }),
      made(at(2_000).restart("all"), []),
    ];
    expect(conclude(overtaken, { history: write(1_500, 1_510) })).toEqual(tested);
  });
});

test("a client may turn to the members that run, also while they are killed in turn", () => {
  const inTurn = all.flatMap((name, turn) => [
    made(at(1_000 * turn + 100).kill(name), [name]),
    made(at(1_000 * turn + 900).restart(name), [name]),
  ]);
  expect(conclude(inTurn, { history: write(2_500, 2_510) })).toEqual({ ...tested, made: 3 });
});

describe("a power loss", () => {
  const loss = (use: DiskUse) => [made(at(100).powerLoss("a"), ["a"], { signs: signsOf(use) })];
  const used = signsOf({ changedAtMs: 500 });

  test("counts if the member has written to its disk", () => {
    expect(conclude(loss({ changedAtMs: 50 }), { signs: used })).toEqual(tested);
  });

  test("is ignored by a durable store that never uses its disks, whatever other faults do", () => {
    expect(conclude(loss({}))).toEqual({ faults: "ignored", skipped: ["powerLoss"], made: 0 });
    expect(conclude([...loss({}), made(at(500).pause("b"), ["b"])])).toMatchObject({ faults: "ignored" });
  });

  test.each([
    ["a store in memory", { isDurable: false }],
    ["a member that writes only later", { signs: used }],
  ])("is only a kill for %s", (_what, run) => {
    expect(conclude(loss({}), run)).toEqual({ ...tested, skipped: ["powerLoss"] });
  });
});

describe.each([
  [at(100).failSync("a", { persistent: true }), at(200).mendDisk("a"), signsOf({ failedAtMs: 150 })],
  [at(100).slowDisk("a", 50), at(200).mendDisk("a"), signsOf({ delayedAtMs: 150 })],
  [at(100).fillDisk("a"), at(200).mendDisk("a"), signsOf({ changedAtMs: 150 })],
  [at(100).isolate("a"), at(200).healNetwork(), signsOf({}, 7)],
])("$fault.fault", (fault, repair, met) => {
  const between = (before: Signs, after: Signs) =>
    conclude([made(fault, ["a"], { signs: before }), made(repair, ["a"], { signs: after })], { signs: met });
  const untested = { faults: "lacking", skipped: [fault.fault.fault], made: 0 };

  test("counts only if something meets it between its beginning and its repair", () => {
    expect(between(signsOf(), met)).toEqual(tested);
    expect(between(met, met)).toEqual(untested);
    expect(between(signsOf(), signsOf())).toEqual(untested);
  });
});

test("a cut that the world cannot see counts only if a client notices it", () => {
  const result = { members: ["a"], detail: "", isUnproven: true };
  const cut = [made(at(1_000).isolate("a"), [], { result }), made(at(3_000).healNetwork(), [])];
  expect(conclude(cut, { history: write(1_100, 2_500) })).toEqual(tested);
  expect(conclude(cut, { history: write(1_100, 1_110) })).toEqual({ faults: "lacking", skipped: ["isolate"], made: 0 });
  expect(conclude(cut, { history: write(3_100, 4_500) })).toMatchObject({ faults: "lacking" });
});

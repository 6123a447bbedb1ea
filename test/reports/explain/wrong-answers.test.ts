/*
 * The report of a wrong answer has the expected and the received output, the calls that explain both, and the faults
 * that were active.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { firstViolationOf, violationOf } from "../../../reports/explain/explanation.ts";
import { shownEventsOfJepsen } from "../../../reports/explain/history/jepsen-events.ts";
import { storyOfJepsen } from "../../../reports/explain/history/jepsen-steps.ts";
import { memberLanes } from "../../../reports/explain/history/members.ts";
import { statesAt } from "../../../reports/explain/history/role-steps.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { timelineOf } from "../../../reports/explain/history/timeline.ts";
import { impactTable } from "../../../reports/explain/impact-table.ts";
import { checkHistory, historyOfInput } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { foreignMeta } from "../../../scenarios/check/formats/foreign.ts";
import type { RecordedCall } from "../../../scenarios/check/formats/model-calls.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { operationText } from "../../../scenarios/history/operation-text.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { withoutInventedRoles } from "../../../scenarios/history/upgrade.ts";
import { measureFaults } from "../../../scenarios/run/impact/impacts.ts";
import type { HistoryModel } from "../../../scenarios/workloads/model/recorded.ts";

const queue: HistoryModel<number[]> = {
  initial: [],
  calls: {
    push: { step: (items, item: number) => [...items, item] },
    take: { step: (items) => items.slice(1), allows: (items, _, output) => output === (items[0] ?? null) },
    list: { allows: (items, _, output: number[]) => output.length === items.length && `${output}` === `${items}` },
    sum: { allows: (items, _, output) => output === `sum ${items.reduce((sum, item) => sum + item, 0)}` },
    size: { allows: (items, _, output: { size: number; ok: boolean }) => output.ok && output.size === items.length },
  },
};

type Made = readonly [name: string, input: unknown, output: unknown, more?: Partial<RecordedCall>];
const push = (item: number, more = {}): Made => ["push", item, null, more];
const read = (name: string, output: unknown, more = {}): Made => [name, null, output, more];
const traffic = (from: number): Made[] =>
  Array.from({ length: 200 }, (_, at) => [push(from + at), read("take", from + at)]).flat();

/** The calls follow one another, at the times 0, 10, 20 and so on. */
const callsOf = (made: readonly Made[]): RecordedCall[] =>
  made.map(([name, input, output, more], at) => {
    return { client: at, name, input, output, call: 10 * at, ret: 10 * at + 1, status: "ok", ...more };
  });

function explainCalls<State>(model: HistoryModel<State>, made: readonly Made[]) {
  const history = historyOfInput(callsOf(made));
  const verdict = checkHistory(history, { model });
  const events = history.contents.type === "events" ? history.contents.events : [];
  const { outputs, steps } = violationOf({ ...verdict, history: events }) ?? expect.unreachable();
  const evidence = steps.flatMap(({ isEvidence, text }) => (isEvidence ? text.replace(/^call \d+: /, "") : []));
  const wrong = steps.find(({ isWrong }) => isWrong)?.text.replace(/^call \d+: /, "");
  return { outputs, evidence, wrong, page: () => pageOfHistory(history, verdict, []) };
}

test("a duplicated item has its push and the overlapping one among 400 calls, and the page has both outputs", () => {
  const made = [...traffic(1_000), push(499), push(36, { ret: 4_025 }), push(501), read("list", [499, 36, 501, 36])];
  const { outputs, evidence, page } = explainCalls(queue, made);
  expect(outputs).toEqual({ expected: "one of [499,36,501], [499,501,36]", received: "[499,36,501,36]" });
  expect(evidence).toEqual([
    "push(36) → null, the source of the received 36",
    expect.stringMatching(/^push\(501\) → null, /),
    "list() → [499,36,501,36]",
  ]);
  expect(page()).toContain("expected one of [499,36,501], [499,501,36]\nreceived [499,36,501,36]");
});

test("an item that returns has its push and its take, however many calls follow them", () => {
  const { outputs, evidence } = explainCalls(queue, [
    push(7),
    read("take", 7),
    ...traffic(1_000),
    push(8),
    read("take", 7),
  ]);
  expect(outputs).toEqual({ expected: "8", received: "7" });
  expect(evidence).toEqual([
    "push(7) → null, the source of the received 7",
    "take() → 7, after which the model no longer has 7",
    "push(8) → null, the source of the expected 8",
    "take() → 7",
  ]);
});

test("a call of the evidence says first that it overlaps the wrong call", () => {
  expect(explainCalls(queue, [push(7), read("take", 7, { ret: 25 }), read("take", 7, { ret: 30 })]).evidence).toContain(
    "take() → 7, which overlaps the wrong call, and after which the model no longer has 7",
  );
});

test("no call is the source of a number that the model has computed", () => {
  const counter: HistoryModel<number> = {
    initial: 0,
    calls: { add: { step: (sum, amount: number) => sum + amount }, get: { allows: (sum, _, it) => it === sum } },
  };
  expect(explainCalls(counter, [["add", 5, null], ["add", 3, null], read("get", 9)]).evidence).toContain(
    "add(3) → null, after which the model has the expected 8",
  );
});

test("an item of a failed call has that call", () => {
  const { evidence } = explainCalls(queue, [push(7, { status: "fail" }), ...traffic(1_000), read("take", 7)]);
  expect(evidence[0]).toBe("push(7) → refused: fail, the only call so far with the input 7");
});

test("a call that begins after the wrong answer is not its source", () => {
  const { evidence } = explainCalls(queue, [read("take", 7), push(7, { status: "fail" })]);
  expect(evidence.join()).not.toContain("push(7)");
});

test("a call with an unknown outcome is only a possible source", () => {
  expect(
    explainCalls(queue, [push(7, { status: "unknown" }), read("take", 7), read("take", 7)]).evidence,
  ).toContainEqual(expect.stringMatching(/^push\(7\) → no answer.*, which may be the source of the received 7$/));
});

test("evidence that follows a fault gets the last answers before it", () => {
  const add = (amount: number): Made => ["add", amount, null];
  const before = [...Array.from({ length: 12 }, () => add(1)), read("count", 12), add(3)];
  const { contents } = historyOfInput(callsOf([...before, add(2), add(4), read("count", 99)]));
  const events = contents.type === "events" ? contents.events : expect.unreachable();
  const at = events.findIndex((it) => it.type === "call" && operationText(it.operation) === "add(2)");
  const atMs = events.filter((it) => it.type !== "meta")[at - 1]?.atMs ?? 0;
  const kill: HistoryEvent = {
    type: "fault",
    atMs: atMs - 0.5,
    fault: "kill",
    members: ["n1"],
    result: "done",
    detail: "",
  };
  const call = events.findLast((it) => it.type === "call")?.id ?? 0;
  const violation = {
    rule: "model-rejects",
    text: "",
    calls: [call],
    watches: [],
    wrongAnswer: { call, expected: "21", received: "99" },
  };
  const told = violationOf({ checks: [resultOf("model", [violation], 1, "")], history: events.toSpliced(at, 0, kill) });
  expect(told?.steps.map(({ text }) => text.replace(/^call \d+: /, ""))).toEqual([
    "count() → 12, the last count before the fault",
    "add(3) → null, the last acknowledged call before the fault",
    "n1 is killed",
    "count() → 99",
  ]);
});

test("long inputs keep their quotes and their remarks, and look different", () => {
  const register: HistoryModel<string> = {
    initial: "",
    calls: { set: { step: (_, value: string) => value }, get: { allows: (value, _, it) => it === value } },
  };
  const [old, fresh] = [1, 2].map((number) => `${"0123456789abcdef".repeat(10)}-${number}`);
  const { evidence } = explainCalls(register, [["set", old, null], ["set", fresh, null], read("get", old)]);
  expect(evidence[0]).toMatch(/^set\(("[\da-f…]+" #\w{4})\) → null, the source of the received \1$/);
  expect(new Set(evidence.slice(0, 2).map((text) => text.split(" → ")[0])).size).toBe(2);
});

const hundred = Array.from({ length: 100 }, (_, at) => 100 + at);

test.each<[string, Made[], RegExp, RegExp]>([
  ["an unanswered push", [push(1, { status: "unknown" }), read("list", [2])], /^one of \[\], \[1\]$/, /^\[2\]$/],
  ["an output of an overlapping call", [push(1), push(2), read("take", 1, { ret: 50 }), read("take", 9)], /^2$/, /^9$/],
  ["an object", [push(5), read("size", { ok: true, size: 3 })], /^{"ok":true,"size":1}$/, /^{"ok":true,"size":3}$/],
  ["no output to guess", [push(5), read("sum", "sum 6")], /only accepts or rejects.*model is \[5\]$/, /^"sum 6"$/],
  ["a late difference", [...hundred.map((it) => push(it)), read("list", hundred.with(90, 7))], /^….*,190,/, /^….*,7,/],
])("the expected output respects %s", (_, made, expected, received) => {
  expect(explainCalls(queue, made).outputs).toEqual({
    expected: expect.stringMatching(expected),
    received: expect.stringMatching(received),
  });
});

test("among overlapping calls, the expected outputs of the last one are exactly those that make the history hold", async () => {
  const calls = fc.array(fc.record({ pushes: fc.boolean(), lateMs: fc.integer({ min: 1, max: 25 }) }), {
    maxLength: 8,
  });
  await fc.assert(
    fc.property(calls, (planned) => {
      const items: number[] = [];
      const made = planned.map(({ pushes, lateMs }, at) => {
        const more = { ret: 10 * at + lateMs };
        if (pushes) items.push(at);
        return pushes ? push(at, more) : read("take", items.shift() ?? null, more);
      });
      const ending = (output: unknown): Made[] => [...made, read("take", output, { ret: 999 })];
      const legal = [null, ...planned.keys()].filter(
        (output) => checkHistory(callsOf(ending(output)), { model: queue }).verdict !== "violated",
      );
      const { outputs, wrong } = explainCalls(queue, ending(99));
      expect(wrong).toBe("take() → 99");
      if (legal.length <= 4)
        expect(outputs?.expected.replace("one of ", "").split(", ").sort()).toEqual(legal.map(String).sort());
    }),
  );
});

test("a read that sees the effect of a call with a wrong output is not blamed", () => {
  const counter: HistoryModel<number> = {
    initial: 0,
    calls: {
      add: { step: (sum, amount: number) => sum + amount, allows: (sum, amount: number, it) => it === sum + amount },
      get: { allows: (sum, _, output) => output === sum },
    },
  };
  const { outputs } = explainCalls(counter, [["add", 5, 6, { ret: 50 }], read("get", 5)]);
  expect(outputs).toEqual({ expected: "5", received: "6" });
});

test("a lock with two holders has the first acquisition, although no value names it", () => {
  const lock: HistoryModel<boolean> = {
    initial: false,
    calls: { acquire: { step: () => true, allows: (isHeld, _, it) => it === !isHeld }, release: { step: () => false } },
  };
  const rounds = Array.from({ length: 20 }, () => [read("acquire", true), read("release", null)]).flat();
  const refusals = Array.from({ length: 20 }, () => read("acquire", false));
  const { outputs, evidence } = explainCalls(lock, [
    ...rounds,
    read("acquire", true),
    ...refusals,
    read("acquire", true),
  ]);
  expect(outputs).toEqual({ expected: "false", received: "true" });
  expect(evidence).toContain("acquire() → true, after which the received output is wrong");
});

/** One line is a call as "f request answer", or an action of the nemesis. Each takes one second. */
function explainJepsen(lines: readonly string[]) {
  const events = lines.flatMap((line, at) => {
    const [f, request, answer = request] = line.split(" ").map((word) => word.replaceAll("_", " "));
    const [process, types] = request === undefined ? [":nemesis", ["info", "info"]] : [0, ["invoke", "ok"]];
    return [request, answer].map(
      (value = "nil", end) =>
        `{:process ${process}, :type :${types[end]}, :f :${f}, :value ${value}, :time ${at * 1e9 + end}}`,
    );
  });
  const history = historyOfText("h.edn", events.join("\n"));
  const { calls } = history.contents.type === "jepsen" ? history.contents : expect.unreachable();
  const { checks } = checkHistory(history);
  const told =
    violationOf({ checks, story: storyOfJepsen(calls, firstViolationOf({ checks })) }) ?? expect.unreachable();
  const texts = told.steps.map(({ text }) => text.replace(/^line \d+, process 0: /, ""));
  return { ...told, texts, periods: timelineOf(shownEventsOfJepsen(calls), checks).faultPeriods };
}

const writes = (from: number): string[] =>
  Array.from({ length: 30 }, (_, at) => [`write ${from + at}`, `read nil ${from + at}`]).flat();

test("a stale read of Jepsen has its writes and the active fault, and counts the faults that had ended", () => {
  const lines = [
    "kill",
    "start",
    ...writes(100),
    "write 1",
    "write 2",
    ...writes(200),
    "pause",
    "write 3",
    "read nil 1",
  ];
  const { outputs, origin, texts } = explainJepsen(lines);
  expect([outputs, origin]).toEqual([
    { expected: "3", received: "1" },
    "The steps leave out 2 other faults and repairs.",
  ]);
  expect(texts).toEqual([
    "write 1 → ok, the source of the received value",
    "write 2 → ok, which replaces the received value",
    "nemesis: :pause",
    "write 3 → ok, the source of an expected value",
    "read → 1",
  ]);
});

test.each([
  ["isolate", "heal"],
  ["partition-majority", "heal"],
  ["partition-start", "partition-stop"],
])("a nemesis with %s and %s shows its last fault and its repair, and no earlier one", (fault, repair) => {
  const actionsAfter = (...last: string[]) =>
    explainJepsen([
      fault,
      repair,
      fault,
      repair,
      ...last,
      ...writes(100),
      "write 1",
      "write 2",
      "read nil 1",
    ]).texts.filter((text) => text.startsWith("nemesis"));
  const [begun, ended] = [`nemesis: :${fault}`, `nemesis: :${repair}`];
  expect([actionsAfter(fault), actionsAfter()]).toEqual([[begun], [begun, ended]]);
});

test.each([
  { actions: ["scramble", "mend", "scramble", "mend"], shown: ["scramble", "mend"] },
  { actions: ["isolate", "rejoin", "isolate", "bump-clock"], shown: ["rejoin", "isolate", "bump-clock"] },
  { actions: ["partition", "kill", "start"], shown: ["partition", "kill", "start"] },
])("the steps have each action of $actions that may last, and a repair has its fault", ({ actions, shown }) => {
  const { texts } = explainJepsen([...actions, ...writes(100), "write 1", "write 2", "read nil 1"]);
  expect(texts.filter((text) => text.startsWith("nemesis"))).toEqual(shown.map((action) => `nemesis: :${action}`));
});

test.each([
  ['[:isolated {"n2" #{"n3" "n1"} "n1" #{"n2"} "n3" #{"n2"}}]', "n1 n3 | n2"],
  ["{:a [:b :c] :b [:a :c] :c [:a :b]}", "a | b | c"],
  ['{"n1" #{"n3"} "n2" #{} "n3" #{"n1"}}', '{"n2" #{} "n3" #{"n1"} "n1" #{"n3"}}'],
  ['{"n1" :killed "n2" :killed}', '{"n2" :killed "n1" :killed}'],
])("the steps of Jepsen name the nodes and the key, and write the grudge %s as %s", (grudge, groups) => {
  const text = `{:process :nemesis, :type :info, :f :start, :value ${grudge}}
    {:process 0, :type :invoke, :f :write, :value [14 1], :node "n1"}
    {:process 0, :type :ok, :f :write, :value [14 1]}
    {:process 1, :type :invoke, :f :read, :value [14 nil]}
    {:process 1, :type :ok, :f :read, :value [14 2], :node "n2"}`;
  const history = historyOfText("h.edn", text);
  const { calls } = history.contents.type === "jepsen" ? history.contents : expect.unreachable();
  expect(storyOfJepsen(calls, firstViolationOf(checkHistory(history))).map(({ text }) => text)).toEqual([
    `nemesis: :start ${groups}`,
    "line 2, process 0 at n1: write 1 on key 14 → ok, the source of an expected value",
    "line 4, process 1 at n2: read on key 14 → 2",
  ]);
});

test.each([
  [["add 2", "read nil 2", "add 3", "read nil 2"], "5", "2", "read → 2, the last right answer"],
  [["add 1", "add 2", "read nil #{2}"], "a set with 1", "1 element without it", "add 1 → ok"],
  [["add 1", "read nil [1_1]"], "1 only once", "2 elements with 1 twice", "add 1 → ok"],
])("the Jepsen history %j expects %s", (lines, expected, received, step) => {
  const { outputs, texts } = explainJepsen(lines);
  expect(outputs).toEqual({ expected, received });
  expect(texts).toContain(step);
});

test.each([
  [
    ["kill", "pause", "start", "resume"],
    ["kill 0-2", "pause 1-3"],
  ],
  [
    ["start", "stop", "start-partition", "bump-clock", "stop-partition"],
    ["start 0-1", "start-partition 2-4", "bump-clock 3-6"],
  ],
])("the timeline ends each fault of %j at its repair", (actions, expected) => {
  const { periods } = explainJepsen([...actions, "write 1", "read nil 2"]);
  const seconds = (ms: number): number => Math.round(ms / 1_000);
  expect(periods.map(({ name, fromMs, toMs }) => `${name} ${seconds(fromMs)}-${seconds(toMs)}`)).toEqual(expected);
});

const meta: HistoryEvent = { ...foreignMeta("kv.ts", unreported), world: "sim", members: ["n1"] };
const fault = (atMs: number, name: string): HistoryEvent => {
  return { type: "fault", atMs, fault: name, members: ["n1"], result: "done", detail: "" };
};

function get(atMs: number, key: string): HistoryEvent[] {
  const answer = { op: "range", kvs: [], count: 0, more: false } as const;
  return [
    { type: "call", id: atMs, client: 1, atMs, member: "n1", operation: { op: "range", key } },
    { type: "return", id: atMs, client: 1, atMs, outcome: "ok", revision: unreported, raftTerm: 0, answer },
  ];
}

function explainEvents(events: readonly HistoryEvent[], calls: readonly number[]) {
  const wrongAnswer = { call: calls.at(-1) ?? 0, expected: "a", received: "b" };
  const checks = [resultOf("check", [{ rule: "stale-read", text: "", calls, watches: [], wrongAnswer }], 1, "")];
  const shrinking = { parts: 40, partsBefore: 400 };
  return violationOf({ checks, history: [meta, ...events], shrinking }) ?? expect.unreachable();
}

test("a run that is shrunk only in part has the faults near its evidence, and the others as details", () => {
  const pauses = Array.from({ length: 15 }, (_, at) => [fault(2_000 * at, "pause"), fault(2_000 * at + 9, "resume")]);
  const events = [fault(0, "isolate"), ...pauses.flat(), ...get(28_500, "k"), ...get(28_600, "k")];
  const { steps, otherFaults } = explainEvents(events, [28_500, 28_600]);
  expect(steps.map(({ atMs }) => atMs)).toEqual([0, 28_000, 28_009, 28_500, 28_600]);
  expect(otherFaults).toHaveLength(28);
});

test.each([28, 200])("keys that differ only at byte %i look different", (length) => {
  const [one = "", other = ""] = ["a", "b"].map((letter) => `${"k".repeat(length)}${letter}${"k".repeat(20)}`);
  const { steps } = explainEvents([...get(1, one), ...get(2, other)], [1, 2]);
  expect(new Set(steps.map(({ text }) => text.replace(/^call \d+/, ""))).size).toBe(2);
  expect(operationText({ op: "range", key: one })).not.toBe(operationText({ op: "range", key: other }));
});

test.each([
  ["the role that an earlier release has invented", [], ["follower"], "unseen"],
  ["no role", [], [], "unseen"],
  ["the role that the node had told", ["follower"], ["follower"], "follower"],
] as const)("a pause that ends with %s", (_, before, after, state) => {
  const role = (atMs: number) => (name: "follower" | "paused") =>
    ({ type: "role", atMs, member: "n1", role: name, term: 0 }) as const;
  const pause = [role(10)("paused"), fault(10, "pause"), ...after.map(role(20)), fault(20, "resume")];
  const history = withoutInventedRoles([meta, ...before.map(role(0)), ...pause]);
  expect(memberLanes(history, 30)[0]?.spans.at(-1)).toMatchObject({ fromMs: 20, state });
  expect([statesAt(history, 15), statesAt(history, 25)]).toEqual(["n1: paused", undefined]);
});

test.each([
  [["n1"], "leader"],
  [["n1", "n2"], "follower"],
] as const)("a drill of %j without a leader shows no role", (members, role) => {
  const history: HistoryEvent[] = [
    { ...foreignMeta("./kv.ts", unreported), members },
    { type: "role", atMs: 1, member: "n1", role, term: 0 },
    { type: "fault", atMs: 2, fault: "kill", members: ["n1"], result: "done", detail: "" },
    { type: "role", atMs: 3, member: "n1", role: "unreachable", term: 0 },
    { type: "role", atMs: 4, member: "n1", role, term: 0 },
  ];
  const shown = shownHistoryOf(history);
  expect(JSON.stringify(shown)).not.toContain("leader");
  expect(memberLanes(shown, 9)[0]?.spans.map(({ state }) => state)).toEqual(["unseen", "unreachable", "unseen"]);
  expect(statesAt(history, 3)).toBeUndefined();
  const impacts = measureFaults({ history, outcomes: [], probes: [] }).faults.map(({ impact }) => impact);
  expect(impactTable({ impacts })[0]).toMatch(/node +no writes/);
});

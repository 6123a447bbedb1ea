/*
 * The steps of a store, whose roles are only polled and whose logs have no known format.
 */

import { expect, test } from "vitest";
import { violationOf } from "../../../reports/explain/explanation.ts";
import { faultSteps } from "../../../reports/explain/history/fault-steps.ts";
import { timedLineOf } from "../../../reports/explain/history/log-steps.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { runEventsOf } from "../../../reports/page/diagram/events.ts";
import { foundAnswer } from "../../../scenarios/check/formats/foreign.ts";
import { resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import { upgradedEvent } from "../../../scenarios/history/upgrade.ts";
import { faultNames } from "../../../scenarios/plan/faults/faults.ts";

const members = ["n1", "n2", "n3"];
const meta: HistoryEvent = {
  type: "meta",
  format: 1,
  scenario: "s",
  seed: 1,
  world: "sim",
  target: "./kv.ts",
  members,
  startRevision: unreported,
};
const fault = (atMs: number, name: string, member: string, more = {}): HistoryEvent => {
  return { type: "fault", atMs, fault: name, members: [member], result: "done", detail: "", ...more };
};
const role = (atMs: number, member: string, role: "leader" | "follower" | "down"): HistoryEvent => ({
  type: "role",
  atMs,
  member,
  role,
  term: 0,
});
const life = (atMs: number, member: string, event: "started" | "ended"): HistoryEvent => ({
  type: "life",
  atMs,
  member,
  event,
  detail: "",
});
const log = (atMs: number, lane: string, text: string): TraceEvent => ({
  kind: "note",
  position: 0,
  atMs,
  lane,
  text,
  isLog: true,
});

/** Its id is its time. A put without `found` gets no answer. */
function call(id: number, member: string, operation: Operation, found?: string): HistoryEvent[] {
  const returned = { type: "return", id, client: id, atMs: id + 1 } as const;
  const answer =
    "key" in operation && operation.op === "range" ? foundAnswer(operation.key, found) : ({ op: "put" } as const);
  return [
    { type: "call", id, client: id, atMs: id, member, operation },
    found === undefined
      ? { ...returned, outcome: "unknown", error: "timeout" }
      : { ...returned, outcome: "ok", revision: unreported, raftTerm: 0, answer },
  ];
}
const get = (id: number, member: string, key: string, found: string) => call(id, member, { op: "range", key }, found);

function explain(
  events: readonly HistoryEvent[],
  given: Partial<Violation>,
  trace: readonly TraceEvent[] = [],
  first = meta,
) {
  const checks = [resultOf("check", [{ rule: "stale-read", text: "", calls: [], watches: [], ...given }], 1, "")];
  const told = violationOf({ checks, history: [first, ...events], trace }) ?? expect.unreachable();
  return { ...told, texts: told.steps.map(({ text }) => text) };
}

const lateLeader = [role(0, "n3", "follower"), ...get(2_715, "n3", "k", "old"), role(3_000, "n3", "leader")];

test("a polled role is no state, and the log gives the moment of an election that the poll has missed", () => {
  const { steps, texts } = explain(lateLeader, { calls: [2_715] }, [
    log(2_659, "n3", "00:00:04 [INFO]  raft: entering leader state"),
  ]);
  expect(texts).toEqual([
    "n3 becomes the leader, and logs: 00:00:04 [INFO]  raft: entering leader state",
    'call 2715 at n3: get "k" → "k" = "old"',
  ]);
  expect(steps.map(({ atMs, beliefs }) => [atMs, beliefs])).toEqual([
    [2_659, undefined],
    [2_715, undefined],
  ]);
  expect(runEventsOf(shownHistoryOf([meta, ...lateLeader])).filter(({ belief }) => belief)).toEqual([]);
});

test.each([
  ["leader in term 2", "n3 becomes the leader, and logs: leader in term 2"],
  ["no leader in term 2", "n3 answers that it is the leader"],
])("after the log line %j, the only step about the election is %j", (line, step) => {
  const { texts } = explain(lateLeader, { calls: [2_715] }, [log(2_659, "n3", line)]);
  expect(texts.filter((text) => text.includes("the leader"))).toEqual([step]);
});

test("without a log, the first poll after the evidence is a step", () => {
  expect(explain(lateLeader, { calls: [2_715] }).texts.at(-1)).toBe("n3 answers that it is the leader");
});

test("a node that is started again is no longer down, although it tells no role", () => {
  const events = [
    fault(10, "kill", "n1"),
    life(10, "n1", "ended"),
    role(10, "n1", "down"),
    life(20, "n1", "started"),
    ...get(30, "n1", "k", "old"),
  ];
  expect(explain(events, { calls: [30] }).steps.map(({ beliefs }) => beliefs)).toEqual(["n1: down", undefined]);
});

test("a failed operation, the files of a power loss and the effect of an unanswered write are steps", () => {
  const events = [
    fault(10, "operation", "n1", { result: "skipped", detail: "snapshot has failed: EOF" }),
    ...call(20, "n1", { op: "put", key: "k", value: "new" }),
    fault(30, "kill", "n1", { powerLoss: true, detail: "9 unsynced bytes of /data/log are lost" }),
    ...get(40, "n2", "k", "new"),
  ];
  expect(explain(events, { calls: [40] }).texts.slice(0, 3)).toEqual([
    "an operator tries an operation at n1: snapshot has failed: EOF",
    expect.stringMatching(/put "k" = "new" → unknown.*, but it took effect: call 40 saw its value$/),
    "n1 loses power (9 unsynced bytes of /data/log are lost)",
  ]);
});

test("an operation that has found no node is skipped, and names none", () => {
  const events = [
    fault(10, "operation", "n1", { members: [], result: "skipped", detail: "no member knows a leader now" }),
    ...get(40, "n2", "k", "new"),
  ];
  expect(explain(events, { calls: [40] }).texts[0]).toBe("operation is skipped: no member knows a leader now");
});

test("a node that stays behind after a full disk has that fault, its error, a read of the missed key, and advice", () => {
  const pauses = Array.from({ length: 8 }, (_, at) => [
    fault(100 + 2 * at, "pause", "n1"),
    fault(101 + 2 * at, "resume", "n1"),
  ]).flat();
  const stall = fault(150, "stall", "n3", { site: 1, detail: "1 ms in f" });
  const events: HistoryEvent[] = [
    ...[fault(10, "fillDisk", "n2"), ...call(30, "n1", { op: "put", key: "k", value: "new" }, ""), ...pauses, stall],
    ...[
      { type: "phase", atMs: 200, phase: "final" } as const,
      ...get(210, "n2", "k", "old"),
      ...get(220, "n2", "other", "x"),
    ],
  ];
  const trace = [
    log(20, "n2", "FATAL apply: no space left on device"),
    ...[1, 2, 3].map((at) => log(160 + at, "n2", `tick ${at}`)),
  ];
  const { texts, advice } = explain(events, { rule: "final-reads", member: "n2", calls: [30] }, trace);
  expect(texts.slice(0, 2)).toEqual(["the disk of n2 is full", "n2 logs: FATAL apply: no space left on device"]);
  expect(texts.filter((text) => / get |n3/.test(text))).toEqual(['call 210 at n2: get "k" → "k" = "old"']);
  expect(advice).toMatch(/^n2 has not been restarted since its disk failed at 0.010 s.*disk-recovery/);
});

test("only a fault that makes calls to a disk fail gets the advice about a restart", () => {
  const isAdvised = (name: string): boolean => {
    const { advice } = explain([fault(10, name, "n2")], { rule: "final-reads", member: "n2" });
    return advice?.includes("disk-recovery") === true;
  };
  expect(faultNames.filter(isAdvised)).toEqual(["fillDisk", "failSync", "failFile", "failRead"]);
});

test("a broken assertion is the title and a step", () => {
  const { name, steps } = explain([], {
    rule: "always",
    identity: "terms grow",
    text: "n1 broke it",
    member: "n1",
    atMs: 7,
  });
  expect([name, steps]).toMatchObject([
    "broken assertion: terms grow",
    [{ atMs: 7, text: "n1 broke it", isEvidence: true }],
  ]);
});

const put = (id: number, key: string) => call(id, "n1", { op: "put", key, value: "new" }, "");
const phase = (atMs: number, name: "liveness" | "final"): HistoryEvent => ({ type: "phase", atMs, phase: name });

test("an answer of another node is drawn there, with the snapshot and the election that its log shows", () => {
  const read = get(5_000, "n1", "k", "old").map((it) => (it.type === "return" ? { ...it, answeredBy: "n2" } : it));
  const events = [role(0, "n2", "follower"), ...put(10, "k"), ...read, role(7_500, "n2", "leader")];
  const trace = [
    { ...log(0, "n2", "error: no config file"), isRoutine: true } as const,
    log(2_000, "n2", "Installed remote snapshot"),
    ...[log(3_000, "n2", "entering follower state"), log(4_000, "n2", "entering leader state")],
    log(4_500, "n1", "restored from snapshot"),
  ];
  const { texts, origin } = explain(events, { calls: [10, 5_000] }, trace);
  expect([origin, ...texts]).toEqual([
    "The client turned to another node: n2 answered call 5000.",
    'call 10 at n1: put "k" = "new" → done',
    "n2 logs: Installed remote snapshot",
    "n2 logs: entering follower state",
    "n2 becomes the leader, and logs: entering leader state",
    'call 5000 at n1, answered by n2: get "k" → "k" = "old"',
  ]);
  const drawn = runEventsOf(shownHistoryOf([meta, ...events]), trace);
  expect(drawn.findLast(({ kind }) => kind === "reply")?.lane).toBe("n2");
  expect(drawn.find(({ isLog }) => isLog)?.label).toBe("n2: error: no config file");
});

test("a refused write whose value a read shows is the title and the evidence", () => {
  const refused = put(10, "k").map(
    (it): HistoryEvent =>
      it.type === "return" ? { type: "return", id: 10, client: 10, atMs: 610, outcome: "failed", error: "no" } : it,
  );
  const wrong = { rule: "no-order", calls: [700] };
  const { name, steps } = explain([...refused, ...get(700, "n1", "k", "new")], wrong);
  expect([name, steps[0]]).toMatchObject([
    "a refused write took effect",
    { text: expect.stringMatching(/refused: no after 600 ms, but it took effect: call 700/), isEvidence: true },
  ]);
  const retried = explain([...refused, ...put(650, "k"), ...get(700, "n1", "k", "new")], wrong);
  expect(retried.name).toBe("a client got a wrong answer");
});

test("a loss has its crash in the right order, and the restart, but no write that only proves progress", () => {
  const [request, answer] = put(10, "k");
  const events = [
    ...[request ?? [], fault(20, "kill", "n1", { powerLoss: true, losses: ["no file changes"] })],
    ...[answer?.type === "return" ? { ...answer, atMs: 30 } : [], phase(40, "liveness")],
    fault(40, "healAll", "n1", { started: ["n1"] }),
    ...[put(50, "other"), phase(2_000, "final"), get(2_010, "n1", "k", "old")],
  ].flat();
  const losses = { total: 1, isFirst: true, count: 1, lastCall: 10 };
  const { texts, origin } = explain(events, { rule: "lost-write", calls: [10, 2_010], losses });
  expect(origin).toBe("It was acknowledged at 0.030 s. Before the answer, n1 loses power (0.020 s).");
  expect(texts.slice(1, -1)).toEqual(["n1 loses power (no file changes)", "all faults end, which starts n1 again"]);
});

test("the faults of an earlier release, which has its facts only in words, have the same steps", () => {
  const history = [
    fault(10, "stall", "n1", { site: 1, detail: "5 ms in fsync (thread io:7)" }),
    fault(20, "stall", "n1", { site: 2, detail: "5 ms in main.put (kv.go:7)" }),
    fault(30, "kill", "n1", { detail: "power lost (leader): n1: no file changes" }),
    fault(40, "killAll", "n2", { members: ["n2", "n3"], detail: "power lost: n2: a is lost; n3: b is lost" }),
    fault(50, "healAll", "n1", { members, detail: "links healed; no member was paused; started n1, n2, n3" }),
  ].map(upgradedEvent);
  const steps = faultSteps(history, { planned: [], isShrunk: true, fromMs: 0, toMs: 50, member: undefined });
  expect(steps.map(({ text }) => text)).toEqual([
    "a thread of n1 stalls for 5 ms in fsync (thread io:7)",
    "a goroutine of n1 stalls for 5 ms in main.put (kv.go:7)",
    "n1 loses power (no file changes)",
    "all members lose power (n2: a is lost; n3: b is lost)",
    "all faults end, which starts n1, n2, n3 again",
  ]);
});

test("the healing is a step if it sets a clock right, also after a restart of that node", () => {
  const wrong = { fault: "wrongClock", target: "n1", byMs: 13_004_380 } as const;
  const history = ["wrongClock", "kill", "restart", "healAll"].map((name, at) => fault(at, name, "n1"));
  const choice = { planned: [{ atMs: 0, fault: wrong }], isShrunk: true, fromMs: 0, toMs: 50, member: undefined };
  expect(faultSteps(history, choice).map(({ text }) => text)).toEqual([
    "the clock of n1 jumps ahead by 3.6 hours, and will jump to the right time when all faults end",
    "n1 is killed",
    "n1 is started again",
    "all faults end",
  ]);
});

test("a failed final read says since when its node has failed", () => {
  const attempts = [20, 30, 40].flatMap((id) => call(id, "n3", { op: "range", key: "k" }));
  const { texts } = explain([phase(10, "final"), ...attempts], { rule: "final-reads", member: "n3" });
  expect(texts).toEqual(['call 40 at n3: get "k" → unknown: timeout, the last of 3 failed attempts since 0.020 s']);
});

test.each([
  [{ groups: ["storage", "storage", "proxy"] }, /^storage \(n1\) answers that it is the leader$/],
  [{ members: ["n1"] }, /^call 10 /],
])("with the nodes %o, the first step is %s", (nodes, first) => {
  const events = [role(0, "n1", "leader"), ...get(10, "n1", "k", "old")];
  expect(explain(events, { calls: [10] }, [], { ...meta, ...nodes }).texts[0]).toMatch(first);
});

test("the assertion of a program keeps the values below its first line", () => {
  const text = "Expected values to be strictly equal:\n\n'4' !== '5'\n";
  const checks = [resultOf("program", [{ rule: "AssertionError", text, calls: [], watches: [] }], 1, "")];
  expect(violationOf({ checks })?.sentence).toBe("Expected values to be strictly equal: '4' !== '5'");
});

test("faults, log lines and calls name the group of their node", () => {
  const events = [fault(5, "kill", "n2"), ...get(10, "n1", "k", "old")];
  const grouped = { ...meta, groups: ["redis", "worker", "test"] };
  expect(explain(events, { calls: [10] }, [log(7, "n1", '{"level":"error","msg":"no job"}')], grouped).texts).toEqual([
    "worker (n2) is killed",
    "redis (n1) logs the message: no job",
    'call 10 at redis (n1): get "k" → "k" = "old"',
  ]);
});

test("among many calls, the write of a value of the evidence is a step", () => {
  const others = Array.from({ length: 20 }, (_, at) => put(20 + 2 * at, "other")).flat();
  const { steps } = explain([...put(10, "k"), ...others, ...get(90, "n1", "k", "new")], { calls: [90] });
  expect(steps.map(({ call }) => call)).toEqual([10, 90]);
});

test("a log file has the time of the run before each line, also during the start", () => {
  const lines = [{ ...log(0, "n1", "00:00:02 loading"), sinceStartMs: 2_500 }, log(4, "n1", "until 00:05:00")];
  expect(lines.map(timedLineOf)).toEqual(["start+2.500 s\t00:00:02 loading", "0.004 s\tuntil 00:05:00"]);
});

test("a crash that is a step has its own restart, and not one of the same millisecond before it", () => {
  const cuts = Array.from({ length: 12 }, (_, at) => fault(30 + at, at % 2 ? "healNetwork" : "isolate", "n2"));
  const kills = [
    fault(5, "kill", "n1"),
    fault(10, "restart", "n1"),
    fault(10, "kill", "n1"),
    fault(20, "restart", "n1"),
  ];
  const { steps } = explain([...kills, ...cuts, ...get(90, "n1", "k", "old")], { calls: [90] });
  expect(steps.filter(({ text }) => text === "n1 is started again").map(({ atMs }) => atMs)).toContain(20);
});

test("the end of a node without a kill is a step, because a cause calls it a crash", () => {
  const ended: HistoryEvent = { type: "life", atMs: 5, member: "n2", event: "ended", byItself: true, detail: "" };
  expect(explain([ended, ...get(10, "n1", "k", "old")], { calls: [10] }).texts[0]).toBe("n2 ends by itself");
});

test("the end of a node follows the error of its own disk, however many faults come later", () => {
  const errors = [fault(2, "failSync", "n1"), fault(3, "failSync", "n2")];
  const ended: HistoryEvent = { type: "life", atMs: 5, member: "n1", event: "ended", byItself: true, detail: "" };
  const later = [...Array(12).keys()].map((n) => fault(10 + n, "slowDisk", "n3"));
  const { steps } = explain([...errors, ended, ...later, ...get(90, "n2", "k", "old")], { calls: [90], member: "n2" });
  expect(steps.slice(0, 3).map(({ atMs }) => atMs)).toEqual([2, 3, 5]);
});

test("a cycle without faults has only its own calls as steps", () => {
  const events = [...put(10, "other"), ...get(20, "n1", "k", "old")];
  const { steps } = explain(events, { calls: [20], cycle: [] }, [log(12, "n1", "ERROR: could not serialize access")]);
  expect(steps.map(({ call }) => call)).toEqual([20]);
});

/** n1 acknowledges a write at 6.15 s, which a read at 60 s misses. */
function explainLoss(before: readonly HistoryEvent[], after: readonly HistoryEvent[] = [], writeMs = 6_149) {
  const write = call(writeMs, "n1", { op: "put", key: "k", value: "new" }, "");
  const losses = { total: 1, isFirst: true, count: 1, lastCall: writeMs };
  const events = [...before, ...write, ...after, ...get(60_000, "n2", "k", "old")];
  const { origin, steps } = explain(events, { rule: "lost-write", calls: [writeMs, 60_000], losses });
  return { origin, faultsMs: steps.flatMap(({ kind, atMs }) => (kind === "fault" ? atMs : [])) };
}

test.each([
  ["isolate", "healNetwork"],
  ["partition", "healAll"],
  ["clogLinks", "healNetwork"],
  ["pause", "resume"],
  ["kill", "restart"],
])("the steps and the origin of a loss name the %s that has just ended, also before a later kill", (name, repair) => {
  const outage = [fault(1_000, name, "n1"), fault(6_000, repair, "n1")];
  const origin = expect.stringMatching(
    /150 ms after the end of this fault: .*\(1\.000 s to 6\.000 s\)\.(?! No single)/,
  );
  expect(explainLoss(outage)).toEqual({ origin, faultsMs: [1_000, 6_000] });
  expect(explainLoss(outage, [fault(9_000, "kill", "n3")])).toEqual({ origin, faultsMs: [1_000, 6_000, 9_000] });
});

test("a loss names the last outage of its own node, but none of a round that is long over", () => {
  const own = [fault(1_000, "pause", "n1"), fault(2_000, "resume", "n1")];
  const other = [fault(3_000, "pause", "n2"), fault(4_000, "resume", "n2")];
  expect(explainLoss([...own, ...other], [], 30_000).faultsMs).toEqual([1_000, 2_000]);
  expect(explainLoss([...own, fault(5_000, "healAll", "n1")], [], 30_000).faultsMs).toEqual([]);
});

test("a loss names the last jump of each clock in its round, and no pause of the round before", () => {
  const earlier = [fault(500, "clockJump", "n3"), fault(1_000, "pause", "n1"), fault(2_000, "resume", "n1")];
  const jumps = [fault(4_000, "clockJump", "n1"), fault(5_000, "clockJump", "n2"), fault(6_000, "clockJump", "n1")];
  expect(explainLoss([...earlier, fault(3_000, "healAll", "n1"), ...jumps])).toEqual({
    origin: expect.stringContaining("6.150 s. Before that write, the clock of n2 jumps (5.000 s), and the clock of n1"),
    faultsMs: [5_000, 6_000],
  });
  const soon = [fault(2_100, "healAll", "n1"), fault(2_500, "clockJump", "n1")];
  expect(explainLoss([...earlier, ...soon], [], 2_800).faultsMs).toEqual([2_500]);
});

/*
 * The steps of a store, whose roles are only polled and whose logs have no known format.
 */
import { expect, test } from "vitest";
import { runEventsOf } from "../../reports/diagram/events.ts";
import { violationOf } from "../../reports/explain/explanation.ts";
import { shownHistoryOf } from "../../reports/explain/history/shown-history.ts";
import { foundAnswer } from "../../scenarios/check/formats/foreign.ts";
import { resultOf, type Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation } from "../../scenarios/history/history.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";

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

function explain(events: readonly HistoryEvent[], given: Partial<Violation>, trace: readonly TraceEvent[] = []) {
  const checks = [resultOf("check", [{ rule: "stale-read", text: "", calls: [], watches: [], ...given }], 1, "")];
  const told = violationOf({ checks, history: [meta, ...events], trace }) ?? expect.unreachable();
  return { ...told, texts: told.steps.map(({ text }) => text) };
}

const lateLeader = [role(0, "n3", "follower"), ...get(2_715, "n3", "k", "old"), role(3_000, "n3", "leader")];

test("a polled role is no state, and the log gives the moment of an election that the poll has missed", () => {
  const { steps, texts } = explain(lateLeader, { calls: [2_715] }, [
    log(2_659, "n3", "2.659 s [INFO]  raft: entering leader state"),
  ]);
  expect(texts).toEqual([
    "n3 becomes the leader, and logs: raft: entering leader state",
    'call 2715 at n3: get "k" → "k" = "old"',
  ]);
  expect(steps.map(({ atMs, beliefs }) => [atMs, beliefs])).toEqual([
    [2_659, undefined],
    [2_715, undefined],
  ]);
  expect(runEventsOf(shownHistoryOf([meta, ...lateLeader])).filter(({ belief }) => belief)).toEqual([]);
});

test("without a log, the first poll after the evidence is a step", () => {
  expect(explain(lateLeader, { calls: [2_715] }).texts.at(-1)).toBe(
    "n3 answers that it is the leader; it may have been so for a while",
  );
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
    "an operator runs an operation at n1: snapshot has failed: EOF",
    expect.stringMatching(/put "k" = "new" → unknown.*, but it took effect: call 40 saw its value$/),
    "n1 loses power (9 unsynced bytes of /data/log are lost)",
  ]);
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
    log(20, "n2", "0.020 s FATAL apply: no space left on device"),
    ...[1, 2, 3].map((at) => log(160 + at, "n2", `tick ${at}`)),
  ];
  const { texts, advice } = explain(events, { rule: "final-reads", member: "n2", calls: [30] }, trace);
  expect(texts.slice(0, 2)).toEqual(["the disk of n2 is full", "n2 logs: apply: no space left on device"]);
  expect(texts.filter((text) => / get |n3/.test(text))).toEqual(['call 210 at n2: get "k" → "k" = "old"']);
  expect(advice).toMatch(/^n2 has not been restarted since its disk failed at 0.010 s.*needsRestartAfterDiskError/);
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

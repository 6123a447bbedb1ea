/*
 * The lines of a program in the steps of its failure, and in the diagram beside them.
 */
import { expect, test } from "vitest";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { eventSteps, nearbySteps, untilQuoted } from "../../../reports/explain/program/event-steps.ts";
import { operationSteps } from "../../../reports/explain/program/operation-steps.ts";
import { runEventsOf } from "../../../reports/page/diagram/events.ts";
import { selectEvents } from "../../../reports/page/diagram/select.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { kv, Recorder } from "../../scenarios/check/history-kit.ts";
import { syntheticRun } from "../synthetic.ts";

const printed = (atMs: number, text: string): HistoryEvent => ({
  type: "program",
  atMs,
  caller: "a",
  kind: "output",
  text,
});

test("a number marks the line of its step, although many lines have the same time", () => {
  const history = ["=== RUN TestA", "    a_test.go:3: got 2", "--- PASS: TestB", "FAIL"].map((text) =>
    printed(5, text),
  );
  const error = "TestA failed in a: a_test.go:3: got 2";
  const [events, steps] = [runEventsOf(shownHistoryOf(history)), eventSteps(history, error)];
  const { stepNumbers } = selectEvents(events, { violation: undefined, steps, rowsMax: 9 });
  expect([...stepNumbers].map(([index, number]) => [events[index]?.text.trim(), steps[number - 1]?.text])).toEqual([
    ["a_test.go:3: got 2", "a: a_test.go:3: got 2"],
    ["FAIL", "a: FAIL"],
  ]);
  expect(untilQuoted(history, error)).toHaveLength(1);
});

test("a broken rule gets the lines near its evidence, and not the last one", () => {
  const history = [printed(0, "starts"), printed(3_900, "watch was canceled"), printed(32_000, "idle")];
  expect(nearbySteps(history, { instance: "a", timesMs: [3_850], endedMs: 40_000 })).toMatchObject([
    { text: "a: watch was canceled" },
  ]);
});

test("the end of all pauses names only the member that was paused", () => {
  const fault = { type: "fault", atMs: 0, result: "done", detail: "" } as const;
  const history: HistoryEvent[] = [
    { ...fault, fault: "pause", members: ["n2"] },
    { ...fault, fault: "resume", members: ["n1", "n2", "n3"] },
  ];
  expect(runEventsOf(shownHistoryOf(history)).at(-1)?.text).toBe("the pause of n2 ends");
});

const ofProgram = (events: readonly HistoryEvent[]): HistoryEvent[] =>
  events.map((event) => (event.type === "call" || event.type === "watchOpen" ? { ...event, caller: "a" } : event));
const textsOf = (history: readonly HistoryEvent[]): string[] =>
  operationSteps({ ...syntheticRun(), checks: [], history }, Number.POSITIVE_INFINITY).map(({ text }) => text);

test("a delayed watch is drawn where it is created, and a step says that it began after its read", () => {
  const { events } = new Recorder()
    .put(1, "k", "old", 2)
    .get(2, "k", 2, kv("k", "old", 2))
    .watch(1, { key: "k", startRevision: 0 })
    .put(3, "k", "new", 3);
  const created = {
    type: "watchReply",
    watch: 1,
    atMs: 582,
    created: true,
    canceled: false,
    progress: false,
    compactRevision: 0,
    revision: 3,
    events: [],
  } as const;
  const history = ofProgram([...events, created]);
  expect(textsOf(history)[0]).toMatch(/^a: watch "k".* → begins after revision 3, but its read had revision 2$/);
  const arrows = runEventsOf(shownHistoryOf(history)).filter(({ watch, kind }) => watch === 1 && kind === "request");
  expect(arrows).toMatchObject([{ atMs: 582 }]);
});

test("a call with an unknown outcome says that it took effect", () => {
  const lost = { id: 9, client: 9, atMs: 0 };
  const history = ofProgram([
    { type: "call", ...lost, member: "n1", operation: { op: "put", key: "k", value: "9" } },
    { type: "return", ...lost, outcome: "unknown", error: "connection lost" },
    ...new Recorder().get(2, "k", 2, kv("k", "9", 2)).events,
  ]);
  expect(textsOf(history)[0]).toBe('a: put "k" = "9" → unknown: connection lost, but it took effect at revision 2');
});

test("the next write that takes effect after such a call is a step too", () => {
  const lost = { id: 9, client: 9, atMs: 0 };
  const history = ofProgram([
    { type: "call", ...lost, member: "n1", operation: { op: "put", key: "k", value: "9" } },
    { type: "return", ...lost, outcome: "unknown", error: "connection lost" },
    ...new Recorder()
      .get(2, "k", 2, kv("k", "9", 2))
      .put(3, "k", "8", 3)
      .put(4, "k", "7", 4).events,
  ]);
  expect(textsOf(history).join("\n")).toContain('put "k" = "8"');
});

test("such a call is one step, also if its lease expires", () => {
  const lost = { id: 9, client: 9, atMs: 0 };
  const grant = { op: "leaseGrant", lease: "7", ttlSeconds: 1 } as const;
  const history = ofProgram([
    ...new Recorder().call(1, grant).ok(1, 1, grant).events,
    { type: "call", ...lost, member: "n1", operation: { op: "put", key: "k", value: "9", lease: "7" } },
    { type: "return", ...lost, outcome: "unknown", error: "connection lost" },
    ...new Recorder()
      .get(2, "k", 2, { ...kv("k", "9", 2), lease: "7" })
      .at(5_000)
      .get(3, "k", 3).events,
  ]);
  expect(textsOf(history).filter((text) => /put|expired/.test(text))).toEqual([
    expect.stringContaining("has expired"),
    expect.stringContaining("but it took effect at revision 2"),
  ]);
});

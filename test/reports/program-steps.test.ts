/*
 * The lines of a program in the steps of its failure, and in the diagram beside them.
 */
import { expect, test } from "vitest";
import { runEventsOf } from "../../reports/diagram/events.ts";
import { selectEvents } from "../../reports/diagram/select.ts";
import { shownHistoryOf } from "../../reports/explain/history/shown-history.ts";
import { eventSteps, nearbySteps, untilQuoted } from "../../reports/explain/program/event-steps.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";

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

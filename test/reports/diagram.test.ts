/*
 * The picture of a run.
 */
import { expect, test } from "vitest";
import { diagramOf } from "../../reports/diagram/diagram.ts";
import { runEventsOf } from "../../reports/diagram/events.ts";
import { selectEvents } from "../../reports/diagram/select.ts";
import { ActiveFaults } from "../../reports/explain/fault-periods.ts";
import { shownHistoryOf } from "../../reports/explain/shown-history.ts";
import { timelineOf } from "../../reports/explain/timeline.ts";
import type { Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { kv, putEvent, Recorder } from "../check/history-kit.ts";
import { syntheticRun } from "./synthetic.ts";

function diagramOfHistory(history: readonly HistoryEvent[], violation?: Violation) {
  const events = runEventsOf(shownHistoryOf(history));
  return diagramOf(events, selectEvents(events, { violation, steps: [], rowsMax: 12 }));
}

test("a diagram with few rows has both ends of each contradicting call, and marks nothing else", () => {
  const { rows } = diagramOfHistory(syntheticRun().history, { rule: "r", text: "", calls: [314, 321], watches: [] });
  expect(rows.length).toBeLessThanOrEqual(12);
  expect(rows.filter(({ isEvidence }) => isEvidence).map(({ event }) => event.call)).toEqual([314, 314, 321, 321]);
});

test("the events of a process are in its own lane, beside the clients", () => {
  const history: HistoryEvent[] = [
    { type: "program", atMs: 1, caller: "worker", kind: "output", text: "took the lock" },
    { type: "program", atMs: 2, caller: "worker", kind: "killed", text: "" },
  ];
  const texts = ["took the lock", "process killed"];
  const { lanes, rows } = diagramOfHistory(history);
  expect(lanes).toMatchObject([{ name: "worker", isMember: false }]);
  expect(rows.map(({ event }) => event.text)).toEqual(texts);
  const { processes } = timelineOf(shownHistoryOf(history), []);
  expect(processes).toMatchObject([{ label: "worker", events: texts.map((text) => ({ text })) }]);
});

test("a fault lasts until its own repair has reached all its members", () => {
  const faults = new ActiveFaults();
  faults.note({ name: "killAll", members: ["n1", "n2"] }, 1);
  faults.note({ name: "isolate", members: ["n3"] }, 2);
  faults.note({ name: "restart", members: ["n1"] }, 3);
  faults.note({ name: "restart", members: ["n2"] }, 4);
  expect(faults.periodsUntil(9)).toMatchObject([
    { name: "killAll", fromMs: 1, toMs: 4 },
    { name: "isolate", fromMs: 2, toMs: 9 },
  ]);
});

test("other watches and refused calls stay out of the diagram of a violation", () => {
  const recorder = new Recorder().watch(1).watch(2).put(1, "a", "1", 2);
  recorder.call(2, { op: "put", key: "a", value: "2" }).fail(2);
  for (const watch of [2, 1]) recorder.reply(watch, 2, [putEvent(kv("a", "1", 2))]);
  const { rows } = diagramOfHistory(recorder.events, { rule: "r", text: "revision 2", calls: [], watches: [1] });
  expect(new Set(rows.map(({ event }) => event.watch ?? `call ${event.call}`))).toEqual(new Set([1, "call 1"]));
});

test("the watches of one watcher share a lane of the timeline, unless they overlap", () => {
  const recorder = new Recorder().at(1).watch(1, { client: 7 });
  recorder.add({ type: "watchEnd", watch: 1, atMs: 2, reason: "compacted" }).at(3).watch(2, { client: 7 });
  recorder.at(4).watch(3, { client: 7 }).at(9).put(1, "a", "1", 2);
  const { watches } = timelineOf(shownHistoryOf(recorder.events), []);
  expect(watches.map((lane) => [lane.label, ...lane.watches.map(([id]) => id)])).toEqual([
    ["watcher 7", 1, 2],
    ["watcher 7", 3],
  ]);
});

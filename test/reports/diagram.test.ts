/*
 * The picture of a run, and the page of a run whose files are damaged.
 */
import { mkdtempSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { diagramOf } from "../../reports/diagram/diagram.ts";
import { runEventsOf } from "../../reports/diagram/events.ts";
import { selectEvents } from "../../reports/diagram/select.ts";
import { ActiveFaults } from "../../reports/explain/fault-periods.ts";
import { shownHistoryOf } from "../../reports/explain/shown-history.ts";
import { timelineOf } from "../../reports/explain/timeline.ts";
import { rewriteReport } from "../../reports/files/rewrite-report.ts";
import { RunDirectory } from "../../reports/files/run-directory.ts";
import type { Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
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

test.each([
  ["verdict.json", "verdict.json is cut off or damaged. The verdict is not known"],
  ["plan.json", "plan.json is cut off or damaged"],
  ["history.jsonl", "history.jsonl has only 0 of"],
])("the page of a run says that its %s is cut off or missing, and the file stays as it is", (name, sentence) => {
  const path = mkdtempSync(join(tmpdir(), "faultline run "));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const run = syntheticRun();
  const directory = RunDirectory.create(path, run.plan);
  directory.writeHistory(run.history);
  directory.writeVerdict(run);
  const page = (): string => readFileSync(join(path, "report.html"), "utf8");
  truncateSync(join(path, name), 40);
  expect(rewriteReport(path, "").run.verdict).toBe(name === "verdict.json" ? "unknown" : "violated");
  expect(page()).toContain(sentence);
  expect(readFileSync(join(path, name))).toHaveLength(40);
  rmSync(join(path, name));
  rewriteReport(path, "");
  expect(page()).toContain(`${name} does not exist`);
});

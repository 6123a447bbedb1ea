/*
 * The picture of a run.
 */
import { expect, test } from "vitest";
import { shownEventsOfJepsen } from "../../../reports/explain/history/jepsen-events.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { timelineOf } from "../../../reports/explain/history/timeline.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText, readHistory } from "../../../reports/files/history/read-history.ts";
import { diagramOf } from "../../../reports/page/diagram/diagram.ts";
import { runEventsOf } from "../../../reports/page/diagram/events.ts";
import { selectEvents } from "../../../reports/page/diagram/select.ts";
import type { Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { ActiveFaults } from "../../../scenarios/verdict/fault-periods.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { kv, putEvent, Recorder } from "../../scenarios/check/history-kit.ts";
import { syntheticRun } from "../synthetic.ts";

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

test("a busy leader that misses requests for its status is announced once", () => {
  const history = Array.from({ length: 9 }, (_none, atMs): HistoryEvent => {
    return { type: "role", atMs, member: "n1", role: atMs % 2 === 0 ? "leader" : "unreachable", term: 1 };
  });
  const news = runEventsOf(shownHistoryOf(history)).filter(({ isRoutine }) => !isRoutine);
  expect(news.map(({ text }) => text)).toEqual(["leader in term 1"]);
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

test("watches and calls that the explanation does not mention stay out of its diagram", () => {
  const recorder = new Recorder().watch(1).watch(2).put(1, "a", "1", 2);
  recorder.call(2, { op: "put", key: "a", value: "2" }).fail(2);
  for (const watch of [2, 1]) recorder.reply(watch, 2, [putEvent(kv("a", "1", 2))]);
  const { rows } = diagramOfHistory(recorder.events, { rule: "r", text: "revision 2", calls: [1], watches: [1] });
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

test("the page of a robustness report draws calls and watches at one lane for the store", async () => {
  const put = (Call: number, Revision: number) => ({
    ClientId: 1,
    Input: {
      Type: "txn",
      Txn: { OperationsOnSuccess: [{ Type: "put-operation", Put: { Key: "a", Value: { Value: "1" } } }] },
    },
    Output: { Txn: { Results: [{}] }, Revision },
    Call,
    Return: Call + 1,
  });
  const Events = [{ Type: "put-operation", Key: "a", Value: { Value: "1" }, Revision: 3 }];
  const history = await readHistory(
    temporaryFolder({
      "client-1/operations.json": [put(1, 2), put(3, 3)].map((call) => JSON.stringify(call)).join("\n"),
      "client-2/watch.json": JSON.stringify({
        Request: { Key: "a", Revision: 2 },
        Responses: [{ Events, Revision: 3, Time: 5 }],
      }),
    }),
  );
  const page = pageOfHistory(history, checkHistory(history), []);
  expect(page).toContain("missed event");
  expect(page.match(/(?<=class="name[^>]*>)[^<]+/g)?.slice(0, 3)).toEqual(["client 1", "watcher 1", "store"]);
});

test("a Jepsen history without times has no latency, and a crashed process leaves its lane to the next", () => {
  const write = (process: number, type: string) =>
    ["invoke", type].map((step) => `{:process ${process}, :type :${step}, :f :write, :value 1}\n`).join("");
  const history = historyOfText("h", write(0, "info") + write(5, "ok"));
  expect(pageOfHistory(history, checkHistory(history), [])).not.toContain("Latency and throughput");
  const shown = history.contents.type === "jepsen" ? shownEventsOfJepsen(history.contents.calls) : [];
  expect(timelineOf(shown, []).clients.map(({ label }) => label)).toEqual(["process 0, 5"]);
});

test("a rule inside a member marks the last event of that member, whatever its text says", () => {
  const step = { position: 1, kind: "state", text: "" } as const;
  const events = ["n1", "n10", "n2"].map((lane) => ({ ...step, lane }));
  const violation = { rule: "r", text: "n2 saw it first", member: "n1", calls: [], watches: [] };
  expect([...selectEvents(events, { violation, steps: [], rowsMax: 12 }).evidence]).toEqual([0]);
});

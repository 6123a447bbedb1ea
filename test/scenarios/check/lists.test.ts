/*
 * Histories with lists, and with compare-and-sets that may be stale: each rule, its text and its cause.
 */

import { expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { compareAndSet, foreignMeta, foundAnswer } from "../../../scenarios/check/formats/foreign.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { FinalSession } from "../../../scenarios/run/session/final.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import type { ListPromises } from "../../../scenarios/workloads/lists/calls.ts";

type End = OperationAnswer | "failed" | "unknown";
/** The events of a part, whose calls get the next ids. */
type Part = (ids: { last: number }) => HistoryEvent[];

const call =
  (operation: Operation, end: End, member = "n1"): Part =>
  (ids) => {
    const own = { id: ++ids.last, client: ids.last, atMs: 0 };
    const outcome =
      typeof end === "string"
        ? { outcome: end, error: "no leader" }
        : { outcome: "ok" as const, revision: unreported, raftTerm: 0, answer: end };
    return [
      { type: "call", ...own, member, operation },
      { type: "return", ...own, ...outcome },
    ];
  };
const append = (item: string, end: End = { op: "append", connection: 1 }, member?: string): Part =>
  call({ op: "append", list: "l", item }, end, member);
/** Each letter is an item. */
const reader =
  (promises: ListPromises) =>
  (items: string, member?: string): Part =>
    call({ op: "readAll", list: "l", ...promises }, { op: "readAll", items: [...items] }, member);
const set = reader({ stale: true });
const fresh = reader({});
const log = reader({ order: "total", stale: true });
const byClient = reader({ order: "client", stale: true });
const queue = reader({ order: "total", stale: true, duplicates: true });
const overlap =
  (outer: Part, ...inner: Part[]): Part =>
  (ids) =>
    outer(ids).toSpliced(1, 0, ...inner.flatMap((part) => part(ids)));
const final: Part = () => [{ type: "phase", atMs: 0, phase: "final" }];
const fault =
  (name: string): Part =>
  () => [{ type: "fault", atMs: 0, fault: name, members: ["n1"], result: "done", detail: "" }];
const [a, b, c] = [append("a"), append("b"), append("c")];

function historyOf(parts: readonly Part[]): HistoryEvent[] {
  const ids = { last: 0 };
  const events = parts.flatMap((part) => part(ids)).map((event, position) => ({ ...event, atMs: 100 * position }));
  return [foreignMeta("store", unreported), ...events];
}

const violationsOf = (parts: readonly Part[]) =>
  checkHistory(historyOf(parts)).checks.flatMap(({ violations }) => violations);

test.each<[string, Part[]]>([
  ["a set has any order, and stale reads lack any item", [a, b, c, set("cba"), set("b"), set("")]],
  ["an append with an unknown outcome takes effect late, or never", [append("x", "unknown"), a, log("a"), log("ax")]],
  ["overlapping appends have either order", [overlap(a, b), log("ba"), log("b")]],
  ["a read has the item of an append in flight", [overlap(a, fresh("a")), fresh("a")]],
  ["a read lacks the item of an append in flight", [overlap(a, fresh("")), fresh("a")]],
  ["a slow read lacks what a later one has", [a, overlap(fresh("a"), b, fresh("ab"))]],
  ["two connections of one node swap", [a, append("b", { op: "append", connection: 2 }), byClient("ba")]],
  ["the connections of two nodes swap", [a, append("b", undefined, "n2"), byClient("ba"), byClient("ab")]],
  ["at-least-once repeats items, and not alike in each read", [a, b, queue("aba"), queue("aab")]],
  ["only one node lags at the end", [a, b, final, set("a"), set("ab", "n2")]],
  ["a node catches up at the end", [a, b, final, set("a"), set("ab")]],
  ["an item was not acknowledged, and is gone", [a, append("x", "unknown"), set("ax"), final, set("a")]],
])("a history holds if %s", (_case, parts) => {
  expect(checkHistory(historyOf(parts))).toMatchObject({ verdict: "holds" });
});

const read = (id: number, member = "n1"): string => `call ${id} (read all of "l") at ${member}`;

test.each<[string, Part[], number[], string]>([
  ["invented-item", [a, set("ax"), set("ax")], [2], `${read(2)} returns "x", which no earlier call has appended`],
  ["invented-item", [set("a"), a], [1], 'returns "a", which no earlier call has appended'],
  ["refused-item", [append("x", "failed"), set("x")], [1, 2], 'call 1 (append "x" to "l") was refused: no leader'],
  ["duplicate-item", [a, set("aa")], [1, 2], 'returns "a" more than once'],
  ["stale-list", [a, b, fresh("a"), fresh("ab")], [2, 3], 'lacks "b", although call 2 (append "b" to "l") was ack'],
  ["stale-list", [append("x", "unknown"), fresh("x"), fresh(""), fresh("x")], [2, 3], `${read(2)} had returned it`],
  ["vanished-item", [a, b, fresh(""), fresh("")], [1, 3], "no later read has it"],
  ["vanished-item", [a, b, log("ab"), c, log("ac"), log("ac")], [3, 5], 'no later read has "b"'],
  [
    "diverged-lists",
    [overlap(a, b), log("ab"), log("ba", "n2")],
    [3, 4],
    `"a" in ${read(3)}, but "b" in ${read(4, "n2")}`,
  ],
  ["item-order", [a, b, log("ba"), log("ba")], [1, 2, 3], 'has "b" before "a", although call 1'],
  ["client-order", [a, b, byClient("ba")], [1, 2, 3], "although one client of n1 made call 1"],
  ["lost-item", [a, b, final, set("a"), set("a", "n2")], [2, 3], "to n1 was acknowledged and is lost"],
])("%s is reported once, with its calls", (rule, parts, calls, text) => {
  expect(violationsOf(parts)).toMatchObject([{ rule, calls, text: expect.stringContaining(text) }]);
});

test("lists have no evidence without an item, and their order has none with a single item", () => {
  const judgedOf = (parts: Part[]) =>
    checkHistory(historyOf(parts)).checks.find(({ name }) => name === "lists")?.judged;
  expect(
    [
      [a, set("")],
      [a, set("a")],
      [a, log("a")],
      [a, b, log("ab")],
    ].map(judgedOf),
  ).toEqual([0, 1, 0, 1]);
});

test("a history with a wrong read of a list is refused", () => {
  const wrong = (from: string, to: string) => () =>
    checkHistory(JSON.parse(JSON.stringify(historyOf([a, log("a")])).replace(from, to)));
  expect(wrong('["a"]', "[1]")).toThrow("answer.items[0]: 1 is not a string");
  expect(wrong('"total"', '"fifo"')).toThrow('operation.order: "fifo" is not one of client, total');
});

test.each<[string, Part[]]>([
  ["durable: lost-item during a cut", [a, fault("isolate"), b, fault("healAll"), c, final, set("ac")]],
  ["lists: stale-list during a cut", [a, fault("isolate"), b, fresh("a"), fault("healAll"), fresh("ab")]],
  [
    "lists: duplicate-item after a crash of one of several members",
    [a, fault("kill"), set("aa"), fault("isolate"), b, set("aabb")],
  ],
  ["lists: duplicate-item after an operation", [a, fault("operation"), set("aa")]],
  ["lists: duplicate-item after the damage of a disk", [a, fault("damageDisk"), set("aa")]],
])("the cause is %s", (cause, parts) => {
  const history = historyOf(parts);
  expect(findingsOf({ history, checks: checkHistory(history).checks }).map((it) => it.cause)).toEqual([cause]);
});

test.each([
  ["catches up", [0, 3_000], []],
  ["never gets it", [0, 60_000], ["read through n2: the acknowledged call 1 is still missing after 5000 ms"]],
  ["has lost it like all others, which only the check durable reports", [60_000, 60_000], []],
])("the final reads wait for an item at a node that %s", (_case, arrivesMs, missing) => {
  const recorder = new Recorder({ plan: { clients: [], watches: [] } });
  recorder.freshCall();
  for (const event of historyOf([a, final])) recorder.record(event);
  const keyByKey = { has: ["append", "readAll"], promises: ["durable"] };
  const session = new FinalSession({ members: ["n1", "n2"], recorder, keyByKey, boundMs: 5_000 });
  let outputs = session.step({ type: "wake", nowMs: 0 });
  for (let nowMs = 500; outputs[0]?.type !== "finished"; nowMs += 500) {
    const sent = outputs.find((output) => output.type === "call");
    const answer = { op: "readAll", items: nowMs > (arrivesMs[sent?.member ?? 0] ?? 0) ? ["a"] : [] } as const;
    outputs = session.step(sent ? { type: "answer", nowMs, callId: sent.callId, answer } : { type: "wake", nowMs });
  }
  expect(outputs[0].missing.map(({ text }) => text)).toEqual(missing);
});

test("the cause of an item that one node lacks names the fault, so that its excuse covers no other bug", () => {
  const lacking = { rule: "final-reads", text: "", message: "lacks it", calls: [1], watches: [] };
  const causesOf = (...parts: Parameters<typeof historyOf>[0]) =>
    findingsOf({ history: historyOf(parts), checks: [resultOf("final-reads", [lacking], 1, "")] }).map(
      (it) => it.cause,
    );
  expect([...causesOf(a, final), ...causesOf(a, fault("kill"), final)]).toEqual([
    "final-reads: lacks it",
    "final-reads: lacks it after a crash of one of several members",
  ]);
});

test("a stale compare-and-set claims nothing about the value, but must not write", () => {
  const refusal = { op: "txn", succeeded: false, responses: [] } as const;
  const rulesOf = (answer: OperationAnswer, value: string) =>
    violationsOf([
      call({ op: "put", key: "k", value: "1" }, { op: "put" }),
      call(compareAndSet("k", "1", "2"), answer),
      call({ op: "range", key: "k" }, foundAnswer("k", value)),
    ]).map(({ rule }) => rule);
  expect(rulesOf({ ...refusal, isStale: true }, "1")).toEqual([]);
  expect(rulesOf({ ...refusal, isStale: true }, "2")).toEqual(["no-order"]);
  expect(rulesOf(refusal, "1")).toEqual(["no-order"]);
});

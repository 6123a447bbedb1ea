/*
 * A history with transactions, a counter with its model, and a condition, as a drill records them, and its damages.
 */
import { foreignAnswer, foreignCall, foreignMeta } from "../../../../scenarios/check/formats/foreign.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import { searchOrder } from "../../../../scenarios/workloads/model/search.ts";
import type { IsolationLevel } from "../../../../scenarios/workloads/transactions/isolation/levels.ts";
import { type Damage, damage, ofCall, Subject } from "./subject.ts";

type Call = readonly [Operation, OperationAnswer, member?: string];

const eventsOf = (firstId: number, calls: readonly Call[]): HistoryEvent[] =>
  calls.flatMap(([operation, answer, member = "n1"], at) => [
    Object.assign(foreignCall(firstId + at, 1, operation), { member }),
    foreignAnswer(firstId + at, 1, answer),
  ]);

/** "x+a" appends a to x. "x=ab" reads the items a and b. */
function transaction(level: IsolationLevel, text: string): Call {
  const parts = text.split(" ").map(([key = "", sign, ...items]) => ({ key, items, reads: sign === "=" }));
  const steps = parts.map(({ key, items: [item = ""], reads }) =>
    reads ? ({ op: "read", key } as const) : ({ op: "append", key, item } as const),
  );
  return [
    { op: "transact", level, steps },
    { op: "transact", results: parts.map(({ items, reads }) => (reads ? items : null)), session: 1 },
  ];
}

const counter = {
  add: { step: (count: number) => count + 1 },
  get: { allows: (count: number, _: unknown, output: unknown) => output === count },
};

/** An add and a read with that output, and the verdict of the model. */
function counterCalls(firstId: number, key: string, output: number): Call[] {
  const calls = ["add", "get"].map((name, at) => ({
    id: firstId + at,
    name,
    input: 1,
    call: 2 * at,
    ret: 2 * at + 1,
    output,
  }));
  return [
    ...calls.map(
      ({ name }): Call => [
        { op: "invoke", name, key, input: 1, writes: name === "add" },
        { op: "invoke", output, writes: name === "add" },
      ],
    ),
    [
      { op: "checkModel", key, calls },
      { op: "checkModel", ...searchOrder(0, counter, calls) },
    ],
  ];
}

export function workloadRun(level: IsolationLevel): Subject {
  const observed = (member: string): Call => [
    { op: "observe", condition: "members" },
    { op: "observe", value: ["n1", "n2"] },
    member,
  ];
  return new Subject(level, [
    foreignMeta("store", unreported),
    ...eventsOf(
      1,
      ["k+a", "k=a k+b"].map((text) => transaction(level, text)),
    ),
    { type: "life", atMs: 0, member: "n1", event: "ended", detail: "" },
    { type: "phase", atMs: 0, phase: "final" },
    ...eventsOf(10, [...counterCalls(10, "m", 1), transaction(level, "k=ab"), observed("n1"), observed("n2")]),
  ]);
}

const adding = (name: string, callsOf: (level: IsolationLevel) => readonly Call[]): Damage =>
  damage(name, ({ events: [meta], ops: [first] }) =>
    meta && first?.step.source.op === "transact"
      ? [[[0, meta, ...eventsOf(100, callsOf(first.step.source.level))]]]
      : [],
  );

const anomaly = (name: string, ...texts: readonly string[]): Damage[] => [
  adding(`transactions have ${name}`, (level) => texts.map((text) => transaction(level, text))),
];

export const byLevel: { readonly [Level in IsolationLevel]: readonly Damage[] } = {
  "read-committed": anomaly("an intermediate read", "x+a x+b", "x=a"),
  "snapshot-isolation": anomaly("a read skew", "x+a y+b", "x=a y="),
  "strong-session-read-committed": anomaly("a read of the client's next write", "x=a", "x+a"),
  "strong-read-committed": anomaly("a read of a later write", "x=a", "x+a"),
  "strong-session-snapshot-isolation": anomaly("a snapshot without the client's write", "x+a", "x="),
  "strong-snapshot-isolation": anomaly("a stale snapshot", "x+a", "x="),
  "strong-session-serializable": anomaly("a client whose reads go back", "x+a", "x=a", "x="),
  serializable: anomaly("a write skew", "x= y+a", "y= x+b"),
  "strict-serializable": anomaly("a stale read", "x+a", "x="),
};

export const model = [adding("a counter misses an add", () => counterCalls(100, "other", 0))];

export const conditions = [false, ["n1"]].map((value) =>
  ofCall(
    `a node answers a condition with ${value}`,
    (op, subject) => op.answer?.op === "observe" && [subject.answer(op, { op: "observe", value })],
  ),
);

export const durable = [
  ofCall(
    "the final read lacks a committed append",
    (op, subject) =>
      op.answer?.op === "transact" &&
      op.call > subject.positionOf("final") && [subject.answer(op, { op: "transact", results: [["a"]] })],
  ),
];

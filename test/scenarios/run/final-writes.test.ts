/*
 * The check `final-writes` with each workload, on two nodes of which the first refuses all calls.
 */
import { expect, test } from "vitest";
import type { HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import type { Baseline } from "../../../scenarios/plan/plan.ts";
import { finalWrites } from "../../../scenarios/run/checks/final-writes.ts";
import { atOnce, launch, ready } from "../../../scenarios/run/work.ts";
import { expandedStore, factsOf } from "../../../scenarios/targets/store/facts.ts";
import { StoreWriter } from "../../../scenarios/targets/store/final-writer.ts";
import type { Store } from "../../../scenarios/targets/store/store.ts";
import { type CallWorld, StoreCalls } from "../../../scenarios/targets/store/store-calls.ts";
import { virtualClock } from "./virtual-clock.ts";

/** Its client returns the time. */
type File = Store<string, () => number>;

const key = "old";
const transactionKeys = ["a", "b", "c", key];
const put = { op: "put", key, value: "v" } as const;
const transactionOf = (own: string): Operation => ({
  op: "transact",
  level: "serializable",
  steps: [{ op: "read", key: own }],
});
const operations: Operation[] = [
  ...Array.from({ length: 100 }, (_, number) => ({ ...put, key: `w${number}` })),
  put,
  put,
  // The baseline run has not tried the second size.
  ...["v1size900", "v2size2000"].map((value) => ({ ...put, value })),
  { op: "append", list: "large", item: "i3size800" },
  { op: "txn", compares: [{ target: "value", result: "equal", key, operand: "v" }], success: [put], failure: [] },
  { op: "deleteRange", key },
  { op: "append", list: key, item: "i" },
  ...transactionKeys.map(transactionOf),
  { op: "invoke", name: "add", key, input: 1, writes: true },
];
const when = { atMs: 0, client: 1 };
const history: HistoryEvent[] = [
  { type: "fault", atMs: 0, fault: "kill", members: ["n2"], result: "done", detail: "" },
  { type: "fault", atMs: 0, fault: "operation", members: ["n2"], result: "skipped", detail: "" },
  ...operations.flatMap((operation, id): HistoryEvent[] => [
    { type: "call", ...when, id, member: "n2", operation },
    { type: "return", ...when, id, outcome: "unknown", error: "reset" },
  ]),
  { type: "phase", atMs: 0, phase: "liveness" },
  ...transactionKeys.flatMap((own, turn): HistoryEvent[] => [
    { type: "call", ...when, id: 900 + turn, member: "n2", operation: transactionOf(own) },
    {
      type: "return",
      ...when,
      id: 900 + turn,
      outcome: "ok",
      revision: -1,
      raftTerm: 0,
      answer: { op: "transact", results: [[]] },
    },
  ]),
  { type: "call", ...when, id: 999, member: "n1", operation: { ...put, key: "new" } },
  { type: "return", ...when, id: 999, outcome: "ok", revision: -1, raftTerm: 0, answer: { op: "put" } },
];

function fail(message: string): never {
  throw new Error(message);
}

type Run = (client: unknown, key: string) => unknown;
const works: Run = () => true;
const locked: Run = (_, own) => own !== key || fail("locked");
const modelOf = (add: Run, take: Run) => ({
  initial: 0,
  calls: { add: { run: add, step: () => 1, allows: () => true }, take: { run: take, step: () => 0 } },
});

function textOf(changes: Partial<File>, baseline: Baseline = {}): string {
  const { later, nowMs, step } = virtualClock();
  const data = new Map<string, string>();
  const file: File = {
    ...{ nodes: 2, ports: ["client"], promises: ["serializable"] },
    connect: ({ id }) => (id === 1 ? fail("not the leader") : nowMs),
    read: (_, own) => data.get(own),
    write: (_, own, value) => data.set(own, value),
    compareAndSet: (_, own, expected) => data.get(own) === expected || "stale",
    remove: (_, own) => data.delete(own),
    ...{ append: works, readAll: () => [], transact: () => [], model: modelOf(works, works) },
    ...changes,
  };
  const settle: CallWorld["settle"] = (work, done) => {
    try {
      const value = work();
      later(1, () => done({ value }));
    } catch (thrown) {
      later(1, () => done({ thrown }));
    }
  };
  const [store, names] = [expandedStore(file), ["n1", "n2"]];
  const nodeOf = (id: number) => ({ name: `n${id}`, id, host: "", ports: {}, directory: "" });
  const { call } = new StoreCalls(store, [nodeOf(1), nodeOf(2)], { settle, failed: ({ message }) => fail(message) });
  const observer = finalWrites.begin({
    ...{ names, nowMs, later, launch, boundMs: 20_000, outcomes: () => [], isDamaged: () => false },
    ...{ isRestarting: () => false, excepts: () => false },
    ...{ makeFault: () => atOnce(), missed: () => atOnce() },
    writer: new StoreWriter(
      { ...factsOf(store), ...baseline },
      { call, later, names, isRunning: () => true, hasBaseline: true },
      (node) => ready(node === 0 ? "read-only" : undefined),
    ),
  });
  const end = { history, outcome: undefined };
  launch(observer.afterPlan?.(end) ?? atOnce());
  while (step());
  const conclusion = observer.conclude(end);
  return conclusion.type === "violated"
    ? conclusion.violations[0].text
    : (conclusion.gaps?.[0]?.name ?? conclusion.type);
}

test.for<[string, Partial<File>, RegExp]>([
  ["works", {}, /^holds$/],
  ["has an operation that works again", { operations: { compact: () => true } }, /^holds$/],
  [
    "keeps refusing an operation",
    { operations: { compact: () => fail("busy") } },
    /^error of operation compact "busy"$/,
  ],
  ["frees a lock after a minute", { write: (nowMs) => nowMs() > 60_000, remove: works }, /^holds$/],
  ["refuses one call of its model in the state of an old key", { model: modelOf(locked, works) }, /^holds$/],
  ["keeps one of many keys locked", { write: locked }, /write of "old" failed.* at n2: locked/],
  ["refuses large values", { write: (_, _key, it) => it.length < 500, remove: works }, /write of a new key with 900 /],
  ["has a limit above its baseline's size", { write: (_, _key, it) => it.length < 1_500, remove: works }, /^holds$/],
  ["refuses large items", { append: (_, _key, item) => item.length < 500 }, /append of a new key with 800 bytes/],
  ["never compares a fresh value", { compareAndSet: () => "stale" }, /compareAndSet of "old".*"stale"/],
  ["removes nothing", { remove: () => false }, /remove of "old".*returned false/],
  ["keeps a list locked", { append: locked }, /append of "old".* at n2: locked/],
  [
    "aborts each write of a key that it can read",
    { transact: (_, [step]) => (step?.key === key ? "aborted" : []) },
    /transact of "old".*"aborted"/,
  ],
  ["keeps an object locked", { model: modelOf(locked, locked) }, /add of "old".*locked/],
  [
    "has lost one call of its model",
    { model: modelOf(works, () => fail("no worker")) },
    /take of a new key.*no worker/,
  ],
])("a store that %s", ([, changes, text]) => {
  expect(textOf(changes)).toMatch(text);
});

test("each node must accept a write if each did in the baseline run", () => {
  expect(textOf({}, { writesAtEachNode: true })).toMatch(/n1, which accepts writes without faults.* at n1: read-only/);
});

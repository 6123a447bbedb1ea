/*
 * The verdict of a store's trial. The calls of its real plan run one after the other on a store in memory.
 */
import { expect, test } from "vitest";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { checkRun } from "../../../../scenarios/check/check-run.ts";
import {
  compareAndSetAnswer,
  foreignAnswer,
  foreignCall,
  foreignMeta,
  foundAnswer,
} from "../../../../scenarios/check/formats/foreign.ts";
import { resultOf, unknownResult } from "../../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import { ObservedState } from "../../../../scenarios/run/session/observed-state.ts";
import type { StoreFacts } from "../../../../scenarios/targets/store/facts.ts";
import { trialOf } from "../../../../scenarios/targets/store/trial/trial.ts";

type Data = Map<string, string>;
const sound = {
  read: (data: Data, key: string): string | undefined => data.get(key),
  write: (data: Data, key: string, value: string): unknown => data.set(key, value),
  compareAndSet: (data: Data, key: string, expected: string | undefined, value: string): boolean =>
    data.get(key) === expected && Boolean(data.set(key, value)),
};
type Calls = typeof sound;

function answerOf(calls: Calls, data: Data, operation: Operation): OperationAnswer {
  if (operation.op === "range") return foundAnswer(operation.key, calls.read(data, operation.key));
  const put = operation.op === "txn" ? operation.success[0] : operation;
  if (put?.op !== "put") throw new Error(`a store has no call ${operation.op}`);
  if (operation.op !== "txn") {
    calls.write(data, put.key, put.value);
    return { op: "put" };
  }
  const operand = operation.compares[0]?.operand;
  return compareAndSetAnswer(calls.compareAndSet(data, put.key, operand === 0 ? undefined : `${operand}`, put.value));
}

/** By default the store promises nothing, so its checks alone would pass most of the broken stores. */
function trialRun(has: StoreFacts["has"], changes: Partial<Calls> = {}, promises: StoreFacts["promises"] = []) {
  const { plans, judge } = trialOf(
    { nodes: 1, ports: ["client"], promises, has, file: { name: "s.ts" } },
    seededRandom,
  );
  const [{ clients, phases, ...rest }] = plans;
  const plan = { ...rest, clients, phases, checks: rest.checks.filter((name) => name !== "progress") };
  const planned = clients.flatMap(({ client, calls }) => {
    const state = new ObservedState();
    return calls.filter(({ atMs }) => atMs < phases.safetyMs).map((call) => ({ ...call, client, state }));
  });
  const data: Data = new Map();
  const history: HistoryEvent[] = [foreignMeta("store", unreported)];
  for (const { id, client, state, operation: placeholders } of planned.toSorted((a, b) => a.atMs - b.atMs)) {
    const operation = state.resolve(placeholders);
    const answer = answerOf({ ...sound, ...changes }, data, operation);
    state.learn(operation, answer, 0);
    history.push(foreignCall(id, client, operation), foreignAnswer(id, client, answer));
  }
  return { judge, run: { plan, history, checks: checkRun(history, plan) } };
}

const plain = ["read", "write"] as const;
const all = [...plain, "compareAndSet"] as const;
const swaps = ["compareAndSet"] as const;

test.each([[plain], [all], [swaps], [["read", ...swaps]], [["write", ...swaps]]] as const)(
  "a correct store with the calls %j passes",
  (has) => {
    const { judge, run } = trialRun(has);
    expect(judge(run)).toBeUndefined();
  },
);

test("a result of a wrong type without faults is a mistake of the file", () => {
  const { judge, run } = trialRun(plain);
  const violation = { rule: "wrong-result-type", text: "", message: "read: it returned 7", calls: [], watches: [] };
  const checks = [...run.checks, resultOf("result-types", [violation], 1, "")];
  expect(judge({ ...run, checks })).toEqual({ problem: "s.ts: read: it returned 7" });
});

const overwrite: Calls["compareAndSet"] = (data, key, _expected, value) => Boolean(data.set(key, value));
const create: Calls["write"] = (data, key, value) => data.has(key) || data.set(key, value);

test.each<[string, StoreFacts["has"], Partial<Calls>, string]>([
  ["write does nothing", plain, { write: () => true }, "no read saw a value that write had stored"],
  ["write does nothing beside compareAndSet", all, { write: () => true }, "no read saw a value that write"],
  ["write does nothing, without read", ["write", ...swaps], { write: () => true }, "no compareAndSet saw a value"],
  ["write only creates", plain, { write: create }, "no read saw the value of a key change"],
  ["read returns nothing", plain, { read: () => undefined }, "no read saw a value"],
  ["read returns a constant", plain, { read: () => "x" }, "serializable: "],
  ["compareAndSet is always true", swaps, { compareAndSet: overwrite }, "never returned false"],
  ["compareAndSet is always false", all, { compareAndSet: () => false }, "never returned true"],
  [
    "compareAndSet only compares",
    all,
    { compareAndSet: (data, key, expected) => data.get(key) === expected },
    "no read saw a value that compareAndSet",
  ],
  [
    "compareAndSet answers from its arguments",
    swaps,
    { compareAndSet: (_data, _key, expected) => expected === undefined },
    "no compareAndSet saw a value",
  ],
])("a store whose %s is refused", (_case, has, changes, problem) => {
  const { judge, run } = trialRun(has, changes);
  expect(judge(run)).toMatchObject({ problem: expect.stringContaining(problem) });
});

test("a broken assertion of the server does not blame the file, and any other broken check is a finding too", () => {
  const { judge, run } = trialRun(all);
  const broken = (name: string) => resultOf(name, [{ rule: name, text: "wrong", calls: [], watches: [] }], 1, "");
  expect(judge({ ...run, checks: [broken("assertions")] })).toEqual({
    warning: "s.ts breaks the check assertions even without faults",
  });
  const panic = { rule: "crash", text: "n1 ends", showsBug: true, calls: [], watches: [] } as const;
  expect(judge({ ...run, checks: [resultOf("members-stay-up", [panic], 1, "")] })).toHaveProperty("warning");
  expect(judge({ ...run, checks: [broken("durable"), broken("lists")] })).toEqual({
    warning: expect.stringMatching(/check durable even without faults; if the steps show no bug of the server/),
  });
  expect(judge({ ...run, checks: [unknownResult("doubts", 0, "deletes fail")] })).toEqual({
    warning: "s.ts has a doubt even without faults",
  });
});

test("an exit under load is a finding, and one before the first answer blames the command of the file", () => {
  const { judge, run } = trialRun(all);
  const exitAt = (endedAtMs: number) => {
    const exit = { rule: "crash", text: "n1 ends", endedAtMs, calls: [], watches: [] };
    return judge({ ...run, checks: [resultOf("members-stay-up", [exit], 1, "")] });
  };
  expect(exitAt(100)).toEqual({ warning: expect.stringContaining("crashes even without faults") });
  expect(exitAt(0)).toEqual({ problem: expect.stringContaining("correct start") });
});

test("a trial with an undecided check does not pass", () => {
  const { judge, run } = trialRun(all);
  expect(judge({ ...run, checks: [unknownResult("progress", 1, "too busy")] })).toEqual({
    undecided: expect.stringContaining("too busy"),
  });
});

test("a store that promises an order of writes needs a call that shows it", () => {
  const findingOf = (has: StoreFacts["has"]) => {
    const { judge, run } = trialRun(has, {}, ["linearizable-writes"]);
    return judge(run);
  };
  expect(findingOf(plain)).toEqual({ problem: expect.stringContaining("add compareAndSet") });
  expect(findingOf(all)).toBeUndefined();
});

/*
 * Models and conditions of the user's own: the search for an order, the final reads, and the mistakes of a file.
 */

import { expect, test } from "vitest";
import { checksByNames } from "../../../scenarios/check/all.ts";
import { FinalSession } from "../../../scenarios/run/session/final.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { factsOf, type StoreFacts, validStore } from "../../../scenarios/targets/store/facts.ts";
import { Settings } from "../../../scenarios/targets/store/settings.ts";
import { storeFunctions } from "../../../scenarios/targets/store/store-functions.ts";
import { model } from "../../../scenarios/workloads/model/model.ts";
import type { ModelCall, Rule } from "../../../scenarios/workloads/model/rules.ts";
import { searchOrder } from "../../../scenarios/workloads/model/search.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { HistoryRandom } from "../check/generate.ts";

const counter: { readonly [name: string]: Rule<number> } = {
  add: {
    step: (count, amount: number) => count + amount,
    allows: (count, amount: number, output) => output === count + amount,
  },
  double: { step: (count) => 2 * count },
  get: { allows: (count, _, output) => output === count },
};

function hasOrder(count: number, left: readonly ModelCall[]): boolean {
  return (
    left.every(({ ret }) => ret === undefined) ||
    left.some((next) => {
      const { step = () => count, allows = () => true } = counter[next.name] ?? {};
      const fits =
        left.every(({ ret = Infinity }) => ret > next.call) &&
        (next.ret === undefined || allows(count, next.input, next.output));
      return (
        fits &&
        hasOrder(
          step(count, next.input),
          left.filter((other) => other !== next),
        )
      );
    })
  );
}

test("the search of a model agrees with a search over all orders, also with unknown outcomes", () => {
  const verdicts = new Set<string>();
  for (let seed = 1; seed <= repetitions({ short: 1_000, full: 100_000 }); seed++) {
    const random = new HistoryRandom(seed);
    const calls = Array.from({ length: 2 + random.below(5) }, (_, id): ModelCall => {
      const call = { id, name: random.pick(Object.keys(counter)), input: 1 + random.below(2), call: 10 * id };
      return random.percent(35) ? call : { ...call, ret: 10 * id + 1 + 11 * random.below(4), output: random.below(5) };
    });
    const { verdict } = searchOrder(0, counter, calls);
    expect(verdict, `seed ${seed}`).toBe(hasOrder(0, calls) ? "holds" : "violated");
    verdicts.add(verdict);
  }
  expect(verdicts.size).toBe(2);
});

test("the search decides a set with overlapping calls and many unknown outcomes", () => {
  const set = {
    add: { step: (items: number[], item: number) => [...items, item].sort((a, b) => a - b) },
    get: { allows: (items: number[], _: unknown, output: unknown) => `${items}` === `${output}` },
  };
  for (let seed = 1; seed <= 5; seed++) {
    const random = new HistoryRandom(seed);
    const items: number[] = [];
    const calls = Array.from({ length: 70 }, (_, id): ModelCall => {
      const call = { id, name: random.percent(25) ? "get" : "add", input: id, call: 10 * id - random.below(50) };
      const isUnknown = call.name === "add" && random.percent(20);
      if (call.name === "add" && (!isUnknown || random.percent(30))) items.push(id);
      return isUnknown ? call : { ...call, ret: 10 * id + 0.5 + random.below(50), output: [...items] };
    });
    expect(
      searchOrder(
        [],
        set,
        calls.sort((a, b) => a.call - b.call),
      ).verdict,
      `seed ${seed}`,
    ).toBe("holds");
  }
});

const addThenGet = ["add", "get"].map((name, id) => ({ id, name, input: 1, call: 2 * id, ret: 2 * id + 1, output: 1 }));
const step = (count: number) => count + 1;

test("a model that accepts everything has judged nothing", () => {
  expect(searchOrder(0, { add: { step }, get: { allows: () => true } }, addThenGet)).toEqual({
    verdict: "holds",
    judged: 0,
  });
  expect(searchOrder(0, counter, addThenGet)).toEqual({ verdict: "holds", judged: 2 });
});

test("a step may change its state in place", () => {
  const add = { step: (items: number[]) => Object.assign(items, { [items.length]: 1 }) };
  const get = { allows: (items: number[], _: unknown, output: unknown) => items.length === output };
  expect(searchOrder([], { add, get }, addThenGet)).toEqual({ verdict: "holds", judged: 1 });
});

test.each<[Rule, string]>([
  [{ step: () => JSON.parse("{") }, "model.calls.add.step threw"],
  [{ step: () => undefined }, "model.calls.add.step returned nothing"],
  [{ step: () => new Set() }, "model.calls.add.step returned a Set"],
  [{ step: () => Number.NaN }, "model.calls.add.step returned NaN"],
  [{ allows: () => JSON.parse("1") }, "model.calls.add.allows returned 1"],
])("a wrong model is a mistake of its file", (add, message) => {
  expect(() => searchOrder(0, { add }, addThenGet)).toThrow(
    expect.objectContaining({ name: "TypeError", message: expect.stringContaining(message) }),
  );
});

const run = () => 0;
const fileWith = (parts: object) =>
  validStore({ default: { nodes: 2, ports: ["p"], promises: [], connect: run, ...parts } }, new Settings([]));
const calls = { add: { run, step }, get: { run, allows: () => true } };

test.each([
  [{ transact: run }, "transact needs a level"],
  [{ transact: run, promises: ["serializable", "strong-snapshot-isolation"] }, "a run checks one level"],
  [{ afterHealing: { same: run }, promises: ["serializable"] }, '"serializable" is about transactions; add transact'],
  [{ model: { initial: 0, calls }, promises: ["durable"] }, '"durable" does not apply to model'],
  [{ model: { initial: 0, calls: { add: calls.add } } }, "give one call allows"],
  [{ model: { calls: { edit: { run } } } }, "or compare the replicas in afterHealing"],
  [{ model: { calls: { edit: { run } } }, afterHealing: { same: run }, nodes: 1 }, "one node always agrees"],
  [{ model: { calls } }, "store.model.initial: is missing"],
  [{ write: run, promises: ["causal-convergence"] }, '"causal-convergence" cannot be checked without read'],
  [{ afterHealing: { same: run }, promises: ["causal-convergence"] }, "does not apply to afterHealing"],
  [{ model: { initial: 0, calls: { get: calls.get } } }, "give one a step"],
  [{ model: { initial: 0, calls: { add: { step } } } }, "store.model.calls.add.run: is missing"],
  [{ afterHealing: { same: true } }, "store.afterHealing.same: true is not a function"],
])("a wrong file is refused with its place", (parts, message) => {
  expect(() => fileWith(parts)).toThrow(message);
});

test("a result of the wrong form is a mistake of the file", () => {
  const steps = [{ op: "append" }, { op: "read" }];
  expect(() => storeFunctions.transact.checked([null, []], 1, [steps])).toThrow("2 results for 1 read");
  expect(() => storeFunctions.afterHealing.checked(undefined, 1, [])).toThrow("it returned nothing");
});

function finalReads(recorder: Recorder, keyByKey: StoreFacts, valueAt: (member: number, nowMs: number) => unknown) {
  const session = new FinalSession({ members: ["n1", "n2"], recorder, keyByKey, readsAt: "leader", boundMs: 5_000 });
  let outputs = session.step({ type: "wake", nowMs: 0 });
  for (let nowMs = 100; outputs[0]?.type !== "finished"; nowMs += 100) {
    const sent = outputs.find((output) => output.type === "call");
    outputs = session.step(
      sent
        ? { type: "answer", nowMs, callId: sent.callId, answer: { op: "observe", value: valueAt(sent.member, nowMs) } }
        : { type: "wake", nowMs },
    );
  }
  return outputs[0].missing;
}

test.each<[string, (member: number, nowMs: number) => unknown, string]>([
  ["agree at once", (member) => (member === 0 ? { a: 1, b: 2 } : { b: 2, a: 1 }), "holds"],
  ["agree after some time", (member, nowMs) => (nowMs < 3_000 ? member + 1 : 7), "holds"],
  ["become true after some time", (_member, nowMs) => nowMs > 3_000, "holds"],
  ["never agree", (member) => member + 1, "nodes-disagree"],
  ["agree on null", () => null, "condition-false"],
  ["agree on false", () => false, "condition-false"],
])("the final reads ask each node for a condition, whose answers %s", (_case, valueAt, expected) => {
  const recorder = new Recorder({ plan: { clients: [], watches: [] } });
  recorder.record({ type: "phase", atMs: 0, phase: "final" });
  const keyByKey = factsOf(fileWith({ afterHealing: { same: run } }));
  const missing = finalReads(recorder, keyByKey, valueAt);
  // A restart may cure the nodes. That excuses nothing.
  finalReads(recorder, keyByKey, () => true);
  const result = checksByNames(["conditions"])?.[0]?.check(recorder.history, { steps: 1 });
  expect([missing, result?.violations[0]?.rule ?? result?.verdict, result?.judged]).toEqual([[], expected, 2]);
});

test("a loop with for await over the steps of a transaction makes their pauses", async () => {
  const seen: (string | number)[] = [];
  const store = fileWith({
    promises: ["serializable"],
    async transact(_client: unknown, steps: AsyncIterable<{ key: string }>) {
      for await (const { key } of steps) seen.push(key);
    },
  });
  const node = { name: "n1", id: 1, host: "", ports: {}, directory: "" };
  const wait = async (delayMs: number) => seen.push(delayMs);
  await storeFunctions.transact.invoke({ store, node, nodes: [node], client: undefined, wait }, [
    { key: "a" },
    { key: "b", waitMs: 3 },
  ]);
  expect(seen).toEqual(["a", 3, "b"]);
});

const enqueue = (items: unknown[], item: unknown) => [...items, item];
const push = (items: unknown[], item: unknown) => [item, ...items];

test.each([
  ["queue", enqueue, false],
  ["stack", push, false],
  ["single queue", enqueue, true],
  ["single stack", push, true],
])("the load of a %s is decided, although twelve calls always overlap", (_name, put, single) => {
  const take = (items: unknown[]) => items.slice(1);
  const allows = (items: unknown[], _input: unknown, output: unknown) => output === (items[0] ?? null);
  const rules = { put: { run, step: put }, take: { run, step: take, allows } };
  const planner = model.plannerOf(
    factsOf(fileWith({ model: { initial: [], calls: rules, single } })),
    new SimRandom(1),
  );
  const random = new HistoryRandom(1);
  const planned = Array.from({ length: 400 }, (_, id) => ({
    id,
    at: id + random.below(12),
    ...planner({ id, isRead: false }),
  }));
  const objects = new Map<string, { items: unknown[]; calls: ModelCall[] }>();
  for (const { id, name, key, input } of planned.sort((a, b) => a.at - b.at)) {
    const { items = [], calls = [] } = objects.get(key) ?? {};
    const answer = random.percent(90) && { ret: 2 * (id + 12) + 1, output: items[0] ?? null };
    calls.push({ id, name, input, call: 2 * id, ...answer });
    objects.set(key, { items: name === "put" ? put(items, input) : take(items), calls });
  }
  const verdicts = Array.from(
    objects.values(),
    ({ calls }) =>
      searchOrder(
        [],
        rules,
        calls.sort((a, b) => a.id - b.id),
      ).verdict,
  );
  expect(new Set(verdicts)).toEqual(new Set(["holds"]));
});

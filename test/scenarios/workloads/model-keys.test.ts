/*
 * How many calls a key of a model gets: few if unknown outcomes multiply its states, and else many.
 */
import { expect, test } from "vitest";
import { model } from "../../../scenarios/workloads/model/model.ts";
import type { Rule } from "../../../scenarios/workloads/model/rules.ts";
import { SimRandom } from "../../../sim/machine/random.ts";

/** Returns the most calls that one key gets in a plan of 400 writes. */
function busiestKey(initial: unknown, write: Rule & { readonly inputs?: readonly unknown[] }): number {
  const calls = { write: { run() {}, ...write }, read: { run() {}, allows: () => true } };
  const offer = { has: ["model"], promises: [], ...model.expand({ model: { initial, calls } }) };
  const planner = model.plannerOf(offer, new SimRandom(1));
  const keys = Array.from({ length: 400 }, (_, id) => planner({ id, isRead: false }).key);
  return Math.max(
    ...Map.groupBy(keys, (key) => key)
      .values()
      .map(({ length }) => length),
  );
}

const append = (items: number[], item: number) => [...items, item];
const add = (sum: number, amount: number) => sum + amount;

test.each<[string, ...Parameters<typeof busiestKey>]>([
  ["a sorted list", [], { step: (items: number[], item: number) => append(items, item).sort() }],
  ["jobs by their ids", {}, { step: (jobs: object, id: number) => ({ ...jobs, [id]: 0 }) }],
  ["a set of listed values", {}, { step: (set: object, id: number) => ({ ...set, [id]: 0 }), inputs: [1, 2, 3, 4] }],
  ["a queue of two values", [], { step: append, inputs: [1, 2] }],
])("a key of %s gets few writes", (_, initial, write) => {
  expect(busiestKey(initial, write)).toBe(5);
});

test("a call that may choose any of 100 ids gets short-lived keys, and its choices are not all tried", () => {
  let tried = 0;
  function* next(used: number[]) {
    if (++tried > 100) throw new Error("too many states are tried");
    for (let id = 0; id < 100; id++) if (!used.includes(id)) yield append(used, id).sort();
  }
  expect(busiestKey([], { next, inputs: [null] })).toBe(5);
});

const lease: Rule<number[]> = {
  *next([token = 0, earliest = 0], _, { start, end }) {
    if (end >= earliest) yield [token + 1, start + 500];
  },
};

test.each<[string, ...Parameters<typeof busiestKey>]>([
  ["a register", 0, { step: (_, value) => value }],
  ["a counter", 0, { step: add }],
  ["a counter with inputs", 0, { step: add, inputs: [1, 10, 100] }],
  ["a lease", [0, 0], lease],
])("a key of %s gets many writes", (_, initial, write) => {
  expect(busiestKey(initial, write)).toBeGreaterThan(50);
});

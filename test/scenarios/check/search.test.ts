import { describe, expect, test } from "vitest";
import { ConfigurationSet } from "../../../scenarios/check/order/values/configurations.ts";
import { smallestEvidence } from "../../../scenarios/check/order/values/evidence.ts";
import { searchInTurn } from "../../../scenarios/check/order/values/in-turn.ts";
import { checkIndependentKeys } from "../../../scenarios/check/order/values/independent-keys.ts";
import {
  changed,
  fits,
  type KeyOperation,
  type KeyValue,
} from "../../../scenarios/check/order/values/key-operation.ts";
import { independentKeys, type KeyWorkload, keysOf } from "../../bench/history-load.ts";
import { HistoryRandom } from "./generate.ts";

const stepsMax = 1_000_000;
const never = 0x3fff_ffff;

/** Tries every order of the operations on one key. */
function hasOrder(left: readonly KeyOperation[], value: KeyValue): boolean {
  if (left.every((operation) => operation.ret === never)) return true;
  const firstReturn = Math.min(...left.map((operation) => operation.ret));
  return left.some((operation) => {
    if (operation.call > firstReturn || !fits(operation.before, value)) return false;
    const rest = left.filter((other) => other !== operation);
    return hasOrder(rest, changed(operation.change, value));
  });
}

function smallWorkload(random: HistoryRandom): KeyWorkload {
  return {
    operations: 4 + random.below(6),
    clients: 1 + random.below(6),
    keys: 1,
    kind: random.percent(30) ? "text" : "register",
    values: random.pick([0, 2, 3]),
    unknownPermille: random.pick([0, 0, 300]),
    wrongReads: random.below(2),
  };
}

const workload: KeyWorkload = {
  operations: 2_000,
  clients: 50,
  keys: 10,
  kind: "text",
  values: 0,
  unknownPermille: 0,
  wrongReads: 0,
};

describe("operations on one key", () => {
  test("get the verdict of a search that tries every order", () => {
    const seen = { holds: 0, violated: 0 };
    const wrong: number[] = [];
    for (let seed = 0; seed < 3_000; seed++) {
      const history = independentKeys(seed, smallWorkload(new HistoryRandom(seed)));
      const expected = hasOrder(history.operations, history.initial) ? "holds" : "violated";
      seen[expected]++;
      if (checkIndependentKeys(history, stepsMax).verdict !== expected) wrong.push(seed);
    }
    expect(wrong).toEqual([]);
    expect(seen.holds).toBeGreaterThan(1_000);
    expect(seen.violated).toBeGreaterThan(300);
  });

  test("have a part as evidence that has no order either, and that becomes possible without any of its operations", () => {
    let violated = 0;
    for (let seed = 0; seed < 400; seed++) {
      const { operations, initial } = independentKeys(seed, {
        ...workload,
        operations: 30,
        clients: 4,
        keys: 1,
        kind: "register",
        wrongReads: 1,
      });
      if (checkIndependentKeys(keysOf(initial, operations), stepsMax).verdict !== "violated") continue;
      violated++;
      const evidence = smallestEvidence(operations, initial);
      const part = evidence.operations.map((position) => operations[position] as KeyOperation);
      expect(part.length).toBeLessThanOrEqual(5);
      if (evidence.supporting > 0) continue;
      const initials = evidence.anyStart
        ? part.map(({ before }) => (before.type === "any" ? "x" : before.value))
        : [initial];
      expect(initials.some((value) => hasOrder(part, value))).toBe(false);
    }
    expect(violated).toBeGreaterThan(50);
  });
});

describe("many clients without revisions", () => {
  test.each([
    ["text", 50],
    ["register", 50],
    ["register", 100],
  ] as const)(
    "a history of a %s with %i clients is decided in few steps, whether it is right or wrong",
    (kind, clients) => {
      const verdict = (wrongReads: number): string =>
        checkIndependentKeys(independentKeys(3, { ...workload, kind, clients, wrongReads }), 50_000).verdict;
      expect([verdict(0), verdict(1)]).toEqual(["holds", "violated"]);
    },
  );

  test("a key that cannot be decided does not hide a violation of another key", () => {
    const hard = { size: 1, search: () => ({ type: "exhausted", bound: "steps", steps: 100_000 }) as const };
    const wrong = { size: 1, search: () => ({ type: "impossible", stuck: 0, steps: 5 }) as const };
    expect(searchInTurn([hard, wrong], stepsMax)).toMatchObject({ type: "impossible", part: wrong });
    expect(searchInTurn([hard], stepsMax)).toMatchObject({ type: "exhausted", bound: "steps" });
  });

  test("a search that reaches its memory limit ends, and the verdict names the limit", () => {
    const full = { size: 1, search: () => ({ type: "exhausted", bound: "memory", steps: 5 }) as const };
    expect(searchInTurn([full], stepsMax)).toMatchObject({ type: "exhausted", bound: "memory" });
  });
});

test("a verdict describes the contradiction with the lines of its operations", () => {
  const operation = (id: number, ret: number, text: string, part: Pick<KeyOperation, "before" | "change">) =>
    ({ id, key: "the register", text: `${text} (line ${id})`, call: id, ret, ...part }) as const;
  const write = (id: number, value: string) =>
    operation(id, id + 1, `write ${value}`, { before: { type: "any" }, change: { type: "set", value } });
  const history = keysOf(undefined, [
    write(1, "1"),
    write(3, "2"),
    write(5, "3"),
    operation(7, 8, "read → 2", { before: { type: "is", value: "2" }, change: { type: "none" } }),
    write(9, "4"),
  ]);
  expect(checkIndependentKeys(history, stepsMax)).toMatchObject({
    verdict: "violated",
    detail:
      "no order of the operations on the register explains these answers: write 3 (line 5), then read → 2 (line 7), whichever value preceded them",
    violations: [{ rule: "no-order", calls: [5, 7] }],
  });
});

test("a set of configurations contains exactly what was added, also after it has grown", () => {
  const set = new ConfigurationSet();
  const entry = (number: number): number[] => [number % 7, -number, number >> 3, number];
  const numbers = Array.from({ length: 20_000 }, (_none, number) => number);
  expect(numbers.filter((number) => !set.add(entry(number), 4))).toEqual([]);
  expect(numbers.filter((number) => set.add(entry(number), 4))).toEqual([]);
  expect(set.add(entry(5), 3)).toBe(true);
  set.clear();
  expect(set.add(entry(5), 4)).toBe(true);
});

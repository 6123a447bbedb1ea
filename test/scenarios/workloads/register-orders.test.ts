/*
 * Transactions on registers hold exactly if an order explains them.
 */
import { expect, test } from "vitest";
import { type CheckOptions, checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { isolationLevels } from "../../../scenarios/workloads/transactions/isolation/levels.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { HistoryRandom } from "../check/generate.ts";
import { type Database, eventsOf, someOrderMeets, type Transaction, transactionsOf } from "./registers.ts";

function resultOf(transactions: readonly Transaction[], options: CheckOptions) {
  const text = eventsOf(transactions)
    .map((event) => JSON.stringify(event))
    .join("\n");
  return checkHistory(historyOfText("history", text), { ...options, initialValue: "nil" }).checks[0];
}

/** Half of the histories begin with a transaction that sets all keys, so that no initial value orders the writes. */
function smallHistory(seed: number, values: number | undefined): Transaction[] {
  const random = new HistoryRandom(seed);
  const transactions = transactionsOf(seed, {
    transactions: 4 + random.below(3),
    clients: 2 + random.below(3),
    keys: 2 + random.below(2),
    stepsMax: 4,
    values,
    reads: random.pick(["snapshot", "replica", "any", "any"]),
    lag: random.below(3),
    unknownPercent: random.pick([0, 25]),
  });
  if (random.percent(50)) return transactions;
  return [
    { process: 0, type: "ok", call: 0, ret: 1, steps: [0, 1, 2].map((key) => ["w", key, 0]) },
    ...transactions.map(
      (it): Transaction => ({ ...it, steps: it.steps.map(([name, key, value]) => [name, key, value ?? 0]) }),
    ),
  ];
}

/** Otherwise no order could have been wrong, and the history has tested nothing. */
function readsWrittenKey(transactions: readonly Transaction[]): boolean {
  const written = transactions.flatMap(({ steps }) => steps.flatMap(([name, key]) => (name === "w" ? key : [])));
  return transactions.some(
    ({ type, steps }) => type === "ok" && steps.some(([name, key]) => name === "r" && written.includes(key)),
  );
}

test.each([
  ["unique", undefined],
  ["repeated", 3],
])("with %s values, the check agrees with a search over all orders at each level", (_kind, values) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= repetitions({ short: 300, full: 10_000 }); seed++) {
    const transactions = smallHistory(seed, values);
    const met: readonly string[] = isolationLevels.filter((level) => someOrderMeets(level, transactions));
    for (const level of isolationLevels) {
      const result = resultOf(transactions, { level });
      const place = `seed ${seed}, ${level}: ${result?.detail}`;
      if (!met.includes(level) || readsWrittenKey(transactions)) {
        expect(result?.verdict, place).toBe(met.includes(level) ? "holds" : "violated");
      } else expect(result?.verdict, place).toBe("unknown");
      for (const { levels } of result?.violations ?? []) {
        expect(
          levels?.meets.filter((it) => !met.includes(it)),
          place,
        ).toEqual([]);
        expect(
          levels?.breaks.filter((it) => met.includes(it)),
          place,
        ).toEqual([]);
      }
      seen.add(`${level} ${result?.verdict}`);
    }
  }
  for (const level of isolationLevels)
    for (const verdict of ["holds", "violated"]) expect(seen).toContain(`${level} ${verdict}`);
});

const ordinary: Database = {
  transactions: 2_000,
  clients: 10,
  keys: 8,
  stepsMax: 4,
  reads: "latest",
  lag: 0,
  unknownPercent: 5,
};

test.each(isolationLevels)("thousands of transactions of a correct database hold at %s", (level) => {
  const reads = level.endsWith("serializable") ? "replica" : "snapshot";
  const database = { ...ordinary, reads, lag: level.startsWith("str") ? 0 : 30 } as const;
  expect(resultOf(transactionsOf(1, database), { level })?.verdict).toBe("holds");
  expect(resultOf(transactionsOf(1, { ...ordinary, values: 5 }), { level })?.verdict).toBe("holds");
});

test("an order is found although the times of the clients do not fit together", () => {
  const shifted = transactionsOf(1, ordinary).map((it) => ({
    ...it,
    call: it.call + it.process * 1e9,
    ret: it.ret + it.process * 1e9,
  }));
  expect(resultOf(shifted, { level: "strong-session-serializable" })?.verdict).toBe("holds");
});

test("a search that reaches its limit is unknown", () => {
  expect(resultOf(transactionsOf(1, ordinary), { steps: 100 })).toMatchObject({
    verdict: "unknown",
    isOutOfSteps: true,
  });
});

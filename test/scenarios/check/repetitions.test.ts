/*
 * Histories in which most writes time out get a verdict in few steps, and the reductions behind that lose no order.
 */
import { describe, expect, test } from "vitest";
import { decideLinearizable } from "../../../scenarios/check/order/linearizable.ts";
import { ReplayStore } from "../../../scenarios/check/order/replay-store.ts";
import { collectKeyFacts } from "../../../scenarios/check/order/revisions/key-facts.ts";
import { LookAhead } from "../../../scenarios/check/order/revisions/look-ahead.ts";
import { collectClaims, isClaimFault } from "../../../scenarios/check/order/revisions/revision-claims.ts";
import { orderByRevision } from "../../../scenarios/check/order/revisions/revision-order.ts";
import { compileHistory } from "../../../scenarios/history/compile-history.ts";
import type { HistoryEvent, HistoryKeyValue, Operation } from "../../../scenarios/history/history.ts";
import { faultNames, generate, HistoryRandom } from "./generate.ts";
import { found, kv, Recorder } from "./history-kit.ts";
import { overloaded, withFinalRow } from "./timeouts.ts";

/** About a tenth of a second. */
const fewSteps = 100_000;
const verdictOf = (events: readonly HistoryEvent[], steps = fewSteps): string =>
  decideLinearizable(compileHistory(events), steps).verdict;
const seeds = (count: number): number[] => Array.from({ length: count }, (_none, seed) => seed);
const withVersion = (change: number) => (row: HistoryKeyValue) => ({ ...row, version: row.version + change });

describe("most writes time out, and there is no watch", () => {
  test.each([
    { calls: 46, keys: 4, deletes: 0, gets: 0, txns: 0 },
    { calls: 46, keys: 4, deletes: 10, gets: 10, txns: 0 },
    { calls: 100, keys: 8, deletes: 0, gets: 20, txns: 10 },
    { calls: 400, keys: 6, deletes: 0, gets: 0, txns: 0 },
  ])("a correct history holds: %o", (load) => {
    expect(seeds(10).map((seed) => verdictOf(overloaded(seed, load)))).toEqual(seeds(10).map(() => "holds"));
  });

  test.each<[string, Operation]>([
    ["sorts by value", { op: "range", key: "k", rangeEnd: "l", sortOrder: "ascend", sortTarget: "value" }],
    ["sorts by revision", { op: "range", key: "k", rangeEnd: "l", sortOrder: "ascend", sortTarget: "mod" }],
    ["reads the past", { op: "range", key: "k0", revision: 1 }],
  ])("it still holds if one call %s", (_name, operation) => {
    const read = new Recorder().call(1_000, operation).ok(1_000, 1, found()).events;
    const load = { calls: 46, keys: 4, deletes: 10, gets: 10, txns: 0 };
    const verdicts = seeds(10).map((seed) => verdictOf([...read, ...overloaded(seed, load).slice(1)], 10 * fewSteps));
    expect(verdicts).toEqual(seeds(10).map(() => "holds"));
  });

  test.each([1, -1])("a final version that is wrong by %i is violated", (change) => {
    const load = { calls: 100, keys: 8, deletes: 0, gets: 0, txns: 0 };
    const verdicts = seeds(10).map((seed) => verdictOf(withFinalRow(overloaded(seed, load), withVersion(change))));
    expect(verdicts).toEqual(seeds(10).map(() => "violated"));
  });
});

/** Every second history has all kinds of operations. The others have more timeouts, and often a wrong final read. */
function smallHistory(seed: number, isCorrect: boolean): HistoryEvent[] {
  const random = new HistoryRandom(seed * 31 + 5);
  const keys = 1 + random.below(3);
  if (seed % 2 === 0) {
    const [deletes, gets, txns] = [random.pick([0, 15, 30]), random.pick([0, 20]), random.pick([0, 20])];
    const events = overloaded(seed, { calls: 5 + random.below(6), keys, deletes, gets, txns });
    const earlier = (row: HistoryKeyValue) => ({ ...row, createRevision: row.createRevision - 1 });
    return isCorrect ? events : withFinalRow(events, random.pick([withVersion(1), withVersion(-1), earlier]));
  }
  return generate(seed, {
    operations: 8 + random.below(12),
    clients: 2 + random.below(4),
    keys,
    unknownPercent: random.pick([40, 60]),
    leases: random.percent(30),
    txns: random.percent(50),
    past: random.percent(15),
    watch: random.percent(15),
    watchLossPercent: 30,
    uniqueValues: random.percent(75),
    blind: false,
    fault: isCorrect ? "none" : random.pick(faultNames),
  });
}

describe("the reductions lose no order", () => {
  const count = 1_500;

  test("the search has the same result with and without them", () => {
    const shortened = { order: 0, contradiction: 0, exhausted: 0 };
    const wrong = seeds(count).filter((seed) => {
      const history = compileHistory(smallHistory(seed, seed % 3 === 0));
      const claims = collectClaims(history);
      if (isClaimFault(claims)) return false;
      const options = { firmOnly: seed % 5 === 0, stepsMax: fewSteps };
      const plain = orderByRevision(history, claims, { ...options, plainSteps: Number.POSITIVE_INFINITY });
      const reduced = orderByRevision(history, claims, { ...options, plainSteps: 0 });
      if (reduced.steps < plain.steps) shortened[plain.type]++;
      return plain.type !== "exhausted" && plain.type !== reduced.type;
    });
    expect(wrong).toEqual([]);
    expect(shortened.order).toBeGreaterThan(20);
    expect(shortened.contradiction).toBeGreaterThan(50);
  });

  test("an order that only a sort by value tells from the others is found", () => {
    const put = (value: string) => ({ op: "put", key: "a", value }) as const;
    const sorted = {
      op: "range",
      key: "a",
      rangeEnd: "c",
      keysOnly: true,
      sortOrder: "ascend",
      sortTarget: "value",
    } as const;
    const kvs = [kv("b", "", 4), kv("a", "", 3, { createRevision: 2, version: 2 })];
    const { events } = new Recorder()
      .call(1, put("9"))
      .call(2, put("1"))
      .put(3, "b", "5", 4)
      .call(4, sorted)
      .ok(4, 4, { op: "range", kvs, count: 2, more: false });
    const history = compileHistory(events);
    const claims = collectClaims(history);
    if (isClaimFault(claims)) throw new Error(claims.rule);
    const placed = orderByRevision(history, claims, { firmOnly: true, stepsMax: fewSteps, plainSteps: 0 });
    expect(placed).toMatchObject({ order: { entries: [1, 0, 2, 3] } });
  });

  test("the look-ahead rejects no state of a verified order", () => {
    let states = 0;
    const wrong = seeds(count).filter((seed) => {
      const history = compileHistory(smallHistory(seed, true));
      const { order, claims } = decideLinearizable(history, fewSteps);
      if (order === undefined || claims === undefined) return true;
      const reserved = new Int32Array(history.ops.length);
      const lookAhead = new LookAhead(history, { claims, facts: collectKeyFacts(history), reserved });
      const store = new ReplayStore(history, { keepPast: true, keepTrail: false });
      const used = new Uint8Array(history.ops.length);
      return Array.from(order.entries).some((entry) => {
        const isChoice = claims.writers[store.revision + 1] === -1;
        if (isChoice) states++;
        if (isChoice && lookAhead.check(store, used).isDeadEnd) return true;
        const op = history.ops[entry];
        used[entry] = 1;
        return !(op === undefined ? store.expire(order.expiries[-entry - 1] ?? "") : store.run(op.step, op.answer));
      });
    });
    expect(wrong).toEqual([]);
    expect(states).toBeGreaterThan(count);
  });
});

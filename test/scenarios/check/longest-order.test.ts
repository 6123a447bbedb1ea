import { expect, test } from "vitest";
import { decideLinearizable } from "../../../scenarios/check/order/linearizable.ts";
import type { Violation } from "../../../scenarios/check/verdict.ts";
import { compileHistory } from "../../../scenarios/history/compile-history.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { isLinearizable } from "./brute-force.ts";
import { faultNames, generate, HistoryRandom } from "./generate.ts";
import { kv, putEvent, Recorder } from "./history-kit.ts";

const violationOf = (events: readonly HistoryEvent[]): Violation | undefined =>
  decideLinearizable(compileHistory(events), 1_000_000).violations[0];

test("the longest order of a history with revisions gets as far as any order of the oracle", () => {
  const rules = new Set<string>();
  const shorter: number[] = [];
  for (let seed = 0; seed < 3_000; seed++) {
    const random = new HistoryRandom(seed * 31 + 5);
    const history = generate(seed, {
      operations: 3 + random.below(5),
      clients: 1 + random.below(4),
      keys: 1 + random.below(3),
      unknownPercent: random.pick([0, 20, 50]),
      leases: random.percent(30),
      txns: random.percent(40),
      past: random.percent(25),
      watch: false,
      watchLossPercent: 0,
      uniqueValues: random.percent(75),
      blind: false,
      fault: random.pick(faultNames),
    });
    const violation = violationOf(history);
    if (violation === undefined) continue;
    rules.add(violation.rule);
    let furthest = 0;
    isLinearizable(history, (firstReturn) => {
      furthest = Math.max(furthest, firstReturn);
    });
    const rejected = violation.order?.rejected.map(({ call }) => call) ?? [];
    if (history.findIndex((event) => event.type === "return" && rejected.includes(event.id)) !== furthest)
      shorter.push(seed);
  }
  // In this history the oracle gets further by giving an unanswered put the revision that an answered put reports.
  expect(shorter).toEqual([2_265]);
  expect([...rules]).toEqual(
    expect.arrayContaining(["real-time", "wrong-answer", "revision-claimed-twice", "revision-without-author"]),
  );
});

test("a stale read is the call that does not fit, and the write that it missed is in the order", () => {
  const { events } = new Recorder()
    .put(1, "a", "1", 2)
    .put(2, "a", "2", 3)
    .get(3, "a", 2, kv("a", "1", 2));
  expect(violationOf(events)?.order).toEqual({
    length: 2,
    last: [
      { call: 1, text: 'call 1: put "a" = "1" · revision 2' },
      { call: 2, text: 'call 2: put "a" = "2" · revision 3' },
    ],
    state: 'revision 3, "a" = "2" (mod 3, version 2)',
    rejected: [
      {
        call: 3,
        text: 'call 3: get "a" · revision 2',
        reason: "it reports revision 2, but the store is at revision 3",
      },
    ],
  });
});

test("of two writes that claim one revision, the second does not fit", () => {
  const { events } = new Recorder().put(1, "a", "1", 2).put(2, "b", "2", 2);
  expect(violationOf(events)?.order?.rejected).toMatchObject([
    { call: 2, reason: "it wrote revision 2, but the next revision is 3" },
  ]);
});

test("a read that is older than an event has that watch as evidence, and is not quoted as an earlier serializable read", () => {
  const recorder = new Recorder().get(1, "a", 1, undefined, true).watch(7, { startRevision: 2 });
  recorder.call(2, { op: "put", key: "a", value: "1" }).reply(7, 2, [putEvent(kv("a", "1", 2))]);
  expect(violationOf(recorder.get(3, "a", 1).events)).toMatchObject({
    text: expect.stringContaining('before call 3 (get "a") was called, but that call reports the older revision 1'),
    watches: [7],
    order: { length: 1, rejected: [{ call: 3, reason: "revision 2 had been observed before it was called" }] },
  });
});

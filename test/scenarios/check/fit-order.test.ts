/*
 * Histories whose answers allow several orders. A correct observer must not be blamed because the first order differs
 * from the true one, and a wrong observer must still be found.
 */
import { describe, expect, test } from "vitest";
import { checksByNames } from "../../../scenarios/check/all.ts";
import type { HistoryEvent, HistoryWatchEvent } from "../../../scenarios/history/history.ts";
import { generate, HistoryRandom } from "./generate.ts";
import { deleteEvent, kv, putEvent, Recorder } from "./history-kit.ts";

/** Returns the violations of a check as "rule watch", or its verdict if there are none. */
function outcome(name: string, { events }: { readonly events: readonly HistoryEvent[] }, steps = 100_000): string[] {
  return (checksByNames([name]) ?? []).flatMap(({ check }) => {
    const { verdict, violations } = check(events, { steps });
    return verdict === "violated" ? violations.map(({ rule, watches }) => [rule, ...watches].join(" ")) : [verdict];
  });
}

function grant(recorder: Recorder, id: number, revision: number, ttlSeconds: number): Recorder {
  const lease = { op: "leaseGrant", lease: String(id), ttlSeconds } as const;
  return recorder.call(id, lease).ok(id, revision, lease);
}

test("a watch that repeats a revision without a known writer is blamed for that, and not for its first event", () => {
  const [first, second] = [kv("k", "b", 2), { ...kv("k", "a", 3), createRevision: 2, version: 2 }];
  const recorder = new Recorder().watch(1).watch(2);
  recorder.call(1, { op: "put", key: "k", value: "a" }).lost(1).call(2, { op: "put", key: "k", value: "b" }).lost(2);
  for (const watch of [1, 2, 1]) recorder.reply(watch, 3, [putEvent(first), putEvent(second)]);
  expect([...new Set(outcome("watch", recorder))]).toEqual(["watch-repeat 1"]);
});

describe("two leases expire, and only the watches show in which order", () => {
  /** Lease 2 with key b expires at revision 4, and lease 1 with key a at 5. A put without a reply writes k at 6. */
  function expired(): Recorder {
    const recorder = grant(grant(new Recorder(), 1, 1, 10), 2, 1, 2);
    recorder.put(3, "a", "v", 2, "1").put(4, "b", "v", 3, "2");
    recorder.watch(1, { startRevision: 4 }).watch(2, { startRevision: 4 });
    recorder.at(2_500).reply(2, 4, [deleteEvent("b", 4)]);
    recorder.at(10_500).reply(2, 5, [deleteEvent("a", 5)]);
    recorder.call(5, { op: "put", key: "k", value: "v" }).lost(5).get(6, "k", 6, k6);
    return recorder.reply(2, 6, [putEvent(k6)]);
  }
  const k6 = kv("k", "v", 6);
  const ends = [deleteEvent("b", 4), deleteEvent("a", 5)];
  const earlyProgress = (): Recorder => expired().watch(3, { key: "k" }).reply(3, 6, [], { progress: true });

  test("correct watches hold", () => {
    expect(outcome("watch", expired().reply(1, 5, ends))).toEqual(["holds"]);
  });

  test("a progress notification that comes too early is a violation only of its own watch", () => {
    expect(outcome("watch", earlyProgress())).toEqual(["watch-gap 3"]);
  });

  test("a wrong watch does not make a lease appear to end early", () => {
    expect(outcome("leases", earlyProgress())).toEqual(["holds"]);
  });

  test("a lease that ends early is found although another watch is wrong", () => {
    const recorder = grant(grant(new Recorder(), 1, 1, 2), 2, 1, 10);
    recorder.put(3, "a", "v", 2, "1").put(4, "b", "v", 3, "2").watch(1, { startRevision: 4 });
    recorder.at(2_500).reply(1, 5, ends).watch(2).reply(2, 5, [], { progress: true });
    expect(outcome("leases", recorder)).toEqual(["lease-early"]);
  });

  test("a watch is blamed for its wrong event, and not for the correct events before it", () => {
    const recorder = expired().reply(1, 6, [...ends, putEvent(kv("k", "other", 6))]);
    expect(outcome("watch", recorder)).toEqual(["watch-content 1"]);
  });

  test("a wrong serializable read does not make the watches appear wrong", () => {
    const recorder = expired().get(7, "k", 6, kv("k", "other", 4), true);
    expect(outcome("serializable", recorder)).toEqual(["serializable-state"]);
    expect(outcome("watch", recorder)).toEqual(["holds"]);
  });

  test("a transaction without a reply may delete a key and put it again", () => {
    const success = [
      { op: "deleteRange", key: "k" },
      { op: "put", key: "k", value: "w" },
    ] as const;
    const recorder = expired().call(7, { op: "txn", compares: [], success, failure: [] }).lost(7);
    recorder.reply(2, 7, [deleteEvent("k", 7), putEvent(kv("k", "w", 7))]);
    expect(outcome("watch", recorder)).toEqual(["holds"]);
  });

  test("two watches that report different orders are a violation", () => {
    const recorder = expired().reply(1, 5, [deleteEvent("a", 4), deleteEvent("b", 5)]);
    expect(outcome("watch", recorder)).toEqual(["watch-content 2"]);
  });

  test("a watch that reports the end of one lease twice is a violation", () => {
    const recorder = expired().reply(1, 5, [deleteEvent("b", 4), deleteEvent("b", 5)]);
    expect(outcome("watch", recorder)).toEqual(["watch-content 1"]);
  });
});

describe("one of two puts without a reply wrote revision 2, before the watch starts", () => {
  const lostPuts = (keys: readonly string[]): Recorder =>
    keys.reduce((recorder, key, id) => recorder.call(id, { op: "put", key, value: `v${id}` }).lost(id), new Recorder());
  const overwritten = (previous: string): Recorder =>
    lostPuts(["a", "a"])
      .put(5, "a", "new", 3)
      .watch(1, { startRevision: 3, prevKv: true, key: "a" })
      .reply(1, 3, [putEvent(kv("a", "new", 3, { createRevision: 2, version: 2 }), kv("a", previous, 2))]);
  const deleted = (): Recorder =>
    lostPuts(["a", "b"])
      .call(5, { op: "deleteRange", key: "a", rangeEnd: "z" })
      .ok(5, 3, { op: "deleteRange", deleted: 1 });
  const deletes = (key: string): Recorder =>
    deleted()
      .watch(1, { startRevision: 3 })
      .reply(1, 3, [deleteEvent(key, 3)]);

  test("the previous value may come from either put, but from no other", () => {
    expect(["v0", "v1", "v2"].flatMap((value) => outcome("watch", overwritten(value)))).toEqual([
      "holds",
      "holds",
      "watch-previous 1",
    ]);
  });

  test("a range delete may report either key, but no other", () => {
    expect(["a", "b", "c"].flatMap((key) => outcome("watch", deletes(key)))).toEqual([
      "holds",
      "holds",
      "watch-content 1",
    ]);
  });

  test("a silent watch is behind only if it missed an event in every order", () => {
    const silent = (rangeEnd: string): Recorder =>
      deleted().watch(1, { key: "a", rangeEnd, startRevision: 3 }).healAll().at(9_000).closeWatch(1);
    expect(outcome("watch", silent("b"))).toEqual(["holds"]);
    expect(outcome("watch", silent("c"))).toEqual(["watch-behind 1"]);
  });

  test("the verdict is unknown if the search for another order reaches its limit", () => {
    expect(outcome("watch", deletes("b"), 1)).toEqual(["unknown"]);
  });
});

test("a watch that contradicts its own earlier event is a violation, however many orders there are", () => {
  const recorder = new Recorder();
  for (let id = 1; id <= 30; id++) recorder.call(id, { op: "put", key: "k", value: `v${id}` }).lost(id);
  recorder.put(40, "k", "x", 22).put(41, "k", "y", 23).watch(1, { startRevision: 22 });
  recorder.reply(1, 22, [putEvent(kv("k", "x", 22, { createRevision: 2, version: 21 }))]);
  recorder.reply(1, 23, [putEvent(kv("k", "y", 23, { createRevision: 2, version: 21 }))]);
  expect(outcome("watch", recorder)).toEqual(["watch-content 1"]);
});

describe("generated histories with a watch that starts late and has a filter", () => {
  function watched(seed: number): HistoryEvent[] {
    const random = new HistoryRandom(seed);
    const [startRevision, noPut] = [2 + random.below(8), random.percent(30)];
    const isWanted = ({ type, kv }: HistoryWatchEvent): boolean =>
      kv.modRevision >= startRevision && !(noPut && type === "put");
    return generate(seed, {
      operations: 40,
      clients: 3,
      keys: 3,
      unknownPercent: 25,
      leases: true,
      txns: true,
      past: false,
      staleReads: true,
      watch: true,
      watchLossPercent: 0,
      uniqueValues: true,
      blind: false,
      fault: "none",
    }).flatMap((event): HistoryEvent[] => {
      if (event.type === "watchOpen") return [{ ...event, startRevision, noPut }];
      return event.type === "watchReply" ? [{ ...event, events: event.events.filter(isWanted) }] : [event];
    });
  }
  const seeds = Array.from({ length: 200 }, (_, seed) => seed);

  test("the watch and the serializable reads hold", () => {
    for (const seed of seeds) {
      const history = { events: watched(seed) };
      expect([seed, ...outcome("watch", history), ...outcome("serializable", history)]).toEqual([
        seed,
        "holds",
        "holds",
      ]);
    }
  });

  test("an event with a value that no client wrote is a violation", () => {
    for (const seed of seeds) {
      const events = watched(seed);
      const at = events.findLastIndex((event) => event.type === "watchReply" && event.events[0]?.type === "put");
      const reply = events[at];
      if (reply?.type !== "watchReply") continue;
      events[at] = { ...reply, events: reply.events.map((event) => putEvent({ ...event.kv, value: "other" })) };
      expect([seed, outcome("watch", { events })[0]]).toEqual([seed, expect.stringMatching(/^watch-/)]);
    }
  });
});

test("a write that a watch shows twice is a violation, also if the calls alone cannot be decided", () => {
  const recorder = new Recorder().watch(1, { startRevision: 2 });
  const ids = Array.from({ length: 12 }, (_none, position) => position + 1);
  for (const id of ids) recorder.call(id, { op: "put", key: `k${id}`, value: "v" }).lost(id);
  // The puts cannot fill thirteen revisions. With a delete that finds no key, only a search of their orders shows that.
  recorder.call(14, { op: "deleteRange", key: "absent" }).lost(14);
  recorder.put(13, "last", "v", 15);
  recorder.reply(1, 3, [putEvent(kv("k1", "v", 2)), putEvent({ ...kv("k1", "v", 3), createRevision: 2, version: 2 })]);
  const [linearizable] = checksByNames(["linearizable"]) ?? [];
  expect(linearizable?.check(recorder.events, { steps: 50 })).toMatchObject({
    verdict: "violated",
    detail: expect.stringContaining("or else a watch or a serializable read is wrong"),
  });
});

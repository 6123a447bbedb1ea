import { describe, expect, test } from "vitest";
import { decideLinearizable } from "../../../scenarios/check/order/linearizable.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { compileHistory } from "../../../scenarios/history/compile-history.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { isLinearizable } from "./brute-force.ts";
import { faultNames, type GenerateOptions, generate, HistoryRandom } from "./generate.ts";
import { checkByName, found, kv, Recorder } from "./history-kit.ts";

const check = (recorder: Recorder, steps = 100_000): CheckResult | undefined =>
  checkByName("linearizable")?.check(recorder.events, { steps });
const verdictOf = (events: readonly HistoryEvent[]): string =>
  decideLinearizable(compileHistory(events), 1_000_000).verdict;

function drawOptions(seed: number, blind: boolean): GenerateOptions {
  const random = new HistoryRandom(seed * 7919 + 1);
  return {
    operations: 3 + random.below(5),
    clients: 1 + random.below(4),
    keys: 1 + random.below(3),
    unknownPercent: random.pick([0, 20, 50]),
    leases: !blind && random.percent(30),
    txns: random.percent(40),
    past: !blind && random.percent(25),
    watch: !blind && random.percent(30),
    watchLossPercent: 10,
    uniqueValues: random.percent(75),
    blind,
    fault: random.pick(faultNames),
  };
}

describe("compared with the brute-force oracle", () => {
  test("a history with revisions gets the verdict of the oracle, whatever fault was injected", () => {
    const seen = { holds: 0, violated: 0 };
    const wrong: number[] = [];
    for (let seed = 0; seed < 4_000; seed++) {
      const history = generate(seed, drawOptions(seed, false));
      const expected = isLinearizable(history) ? "holds" : "violated";
      seen[expected]++;
      if (verdictOf(history) !== expected) wrong.push(seed);
    }
    expect(wrong).toEqual([]);
    expect(seen.holds).toBeGreaterThan(1_000);
    expect(seen.violated).toBeGreaterThan(500);
  });

  test("a history without revisions gets the verdict of the oracle from the search", () => {
    const seen = { holds: 0, violated: 0 };
    const wrong: number[] = [];
    for (let seed = 0; seed < 2_500; seed++) {
      const history = generate(seed, drawOptions(seed, true));
      const expected = isLinearizable(history) ? "holds" : "violated";
      seen[expected]++;
      if (verdictOf(history) !== expected) wrong.push(seed);
    }
    expect(wrong).toEqual([]);
    expect(seen.violated).toBeGreaterThan(100);
  });
});

describe("many unanswered writes", () => {
  test("a correct history holds, even if many writes have no answer and there is no watch", () => {
    const wrong: number[] = [];
    let holds = 0;
    for (let seed = 0; seed < 1_200; seed++) {
      const random = new HistoryRandom(seed * 13 + 3);
      const history = generate(seed, {
        ...drawOptions(seed, false),
        operations: 12 + random.below(60),
        clients: 2 + random.below(5),
        keys: 1 + random.below(5),
        unknownPercent: random.pick([25, 40, 55]),
        watch: random.percent(15),
        uniqueValues: random.percent(50),
        past: false,
        fault: "none",
      });
      const verdict = decideLinearizable(compileHistory(history), 30_000).verdict;
      if (verdict === "violated") wrong.push(seed);
      if (verdict === "holds") holds++;
    }
    expect(wrong).toEqual([]);
    // With few distinct values and half of the answers missing, some histories need more steps than this.
    expect(holds).toBeGreaterThan(1_150);
  });
});

describe("changes that do not affect the verdict", () => {
  const options: GenerateOptions = {
    ...drawOptions(1, false),
    operations: 30,
    clients: 5,
    unknownPercent: 10,
    fault: "none",
  };

  test("a history that holds still holds without one of its answers", () => {
    for (let seed = 0; seed < 60; seed++) {
      const history = generate(seed, { ...options, leases: seed % 2 === 0, txns: true });
      const answers = history.filter((event) => event.type === "return" && event.outcome === "ok");
      const gone = new HistoryRandom(seed).pick(answers);
      const shorter = history.filter((event) => event !== gone);
      expect({ seed, verdict: verdictOf(shorter) }).toEqual({ seed, verdict: "holds" });
    }
  });

  test("a history that holds still holds if an operation takes longer", () => {
    for (let seed = 0; seed < 60; seed++) {
      const history = [...generate(seed, { ...options, txns: true })];
      const random = new HistoryRandom(seed);
      const at = 1 + random.below(history.length - 2);
      const event = history[at];
      if (event?.type !== "return") continue;
      history.splice(at, 1);
      history.push(event);
      expect({ seed, verdict: verdictOf(history) }).toEqual({ seed, verdict: "holds" });
    }
  });
});

describe("accepted", () => {
  test("a read that is concurrent with a put may return either state", () => {
    const before = new Recorder().call(1, { op: "put", key: "k", value: "v" }).call(2, { op: "range", key: "k" });
    before.ok(2, 1, found()).ok(1, 2, { op: "put" });
    expect(check(before)?.verdict).toBe("holds");
    const after = new Recorder().call(1, { op: "put", key: "k", value: "v" }).call(2, { op: "range", key: "k" });
    after.ok(2, 2, found(kv("k", "v", 2))).ok(1, 2, { op: "put" });
    expect(check(after)?.verdict).toBe("holds");
  });

  test("an unanswered put may take effect late, or never", () => {
    const late = new Recorder().call(1, { op: "put", key: "k", value: "lost" }).lost(1);
    late.put(2, "k", "w", 2).get(3, "k", 3, kv("k", "lost", 3, { createRevision: 2, version: 2 }));
    expect(check(late)?.verdict).toBe("holds");
    const neverAtAll = new Recorder().call(1, { op: "put", key: "k", value: "lost" }).lost(1).put(2, "k", "w", 2);
    expect(check(neverAtAll)?.verdict).toBe("holds");
  });

  test("an expiring lease deletes its keys in one revision that no operation claims", () => {
    const recorder = new Recorder()
      .call(1, { op: "leaseGrant", lease: "7", ttlSeconds: 5 })
      .ok(1, 1, { op: "leaseGrant", lease: "7", ttlSeconds: 5 });
    recorder.put(2, "a", "v", 2, "7").put(3, "b", "v", 3, "7").get(4, "a", 4).get(5, "b", 4);
    expect(check(recorder)?.verdict).toBe("holds");
  });

  /** Each lease has a key, "key1" to "key16", put at revisions 2 to 17. */
  function sixteenLeases() {
    const leases = Array.from({ length: 16 }, (_, position) => `${position + 1}`);
    const recorder = new Recorder();
    for (const [position, lease] of leases.entries()) {
      const id = 2 * position + 1;
      recorder.call(id, { op: "leaseGrant", lease, ttlSeconds: 5 });
      recorder.ok(id, position + 1, { op: "leaseGrant", lease, ttlSeconds: 5 });
      recorder.put(id + 1, `key${lease}`, "v", position + 2, lease);
    }
    return { leases, recorder };
  }

  test("a final read of all keys shows which leases ended unobserved", () => {
    const { leases, recorder } = sixteenLeases();
    // Eight revisions that no operation claims and no client observed.
    const kept = leases.slice(0, 8).map((lease, position) => kv(`key${lease}`, "v", position + 2, { lease }));
    const rows = kept.sort((a, b) => (a.key < b.key ? -1 : 1));
    recorder.at(60_000).call(100, { op: "range", key: "key", rangeEnd: "kez" });
    recorder.ok(100, 25, { op: "range", kvs: rows, count: rows.length, more: false });
    expect(check(recorder, 1_000)?.verdict).toBe("holds");
  });

  test("a lease that is revoked at the end did not end before, and the keys that a transaction returns are known", () => {
    const { recorder } = sixteenLeases();
    const listing = { op: "range", key: "key", rangeEnd: "kez" } as const;
    const put = { op: "put", key: "key0", value: "w" } as const;
    const rows = [kv("key0", "w", 32), kv("key1", "v", 2, { lease: "1" })];
    // Fourteen leases end unobserved, in any order.
    recorder.at(60_000).call(100, { op: "txn", compares: [], success: [put, listing], failure: [] });
    recorder.ok(100, 32, {
      op: "txn",
      succeeded: true,
      responses: [
        { op: "put", revision: 32 },
        { op: "range", kvs: [...rows, kv("key2", "v", 3, { lease: "2" })], count: 3, more: false, revision: 32 },
      ],
    });
    for (const lease of ["1", "2"])
      recorder.call(100 + Number(lease), { op: "leaseRevoke", lease }).ok(100 + Number(lease), 32 + Number(lease), {
        op: "leaseRevoke",
      });
    recorder.call(104, listing).ok(104, 34, { op: "range", kvs: rows.slice(0, 1), count: 1, more: false });
    expect(check(recorder, 2_000)?.verdict).toBe("holds");
  });

  test("a read of a past revision returns the past state", () => {
    const recorder = new Recorder().put(1, "k", "v", 2).put(2, "k", "w", 3);
    recorder.call(3, { op: "range", key: "k", revision: 2 }).ok(3, 3, found(kv("k", "v", 2)));
    expect(check(recorder)?.verdict).toBe("holds");
  });
});

describe("refused", () => {
  const rejects = (recorder: Recorder, rule: string, ...texts: readonly string[]): void => {
    const result = check(recorder);
    expect({ verdict: result?.verdict, rule: result?.violations[0]?.rule }).toEqual({ verdict: "violated", rule });
    for (const text of texts) expect(result?.detail).toContain(text);
  };

  test("a stale read is violated: a write had been answered before the read was called", () => {
    const recorder = new Recorder()
      .put(1, "k", "v", 2)
      .put(2, "k", "w", 3)
      .get(3, "k", 2, kv("k", "v", 2));
    rejects(recorder, "real-time", "call 3", "older revision 2; the history has wrong data");
  });

  test("a read that misses the revision of another key is violated, and the detail says why", () => {
    const recorder = new Recorder()
      .put(1, "k", "v", 2)
      .put(2, "other", "w", 3)
      .get(3, "k", 2, kv("k", "v", 2));
    rejects(recorder, "real-time", "all keys share one revision");
  });

  test("correct data with a wrong revision is violated, and the detail says that the data alone would be linearizable", () => {
    const recorder = new Recorder().put(1, "k", "v", 2).put(2, "k", "w", 3);
    recorder.get(3, "k", 2, kv("k", "w", 3, { createRevision: 2, version: 2 }));
    rejects(recorder, "wrong-answer", "the data alone would be linearizable");
  });

  test("two writes cannot claim the same revision", () => {
    rejects(new Recorder().put(1, "k", "v", 2).put(2, "k", "w", 2), "revision-claimed-twice", "call 1", "call 2");
  });

  test("a revision must have been written by an operation", () => {
    rejects(new Recorder().put(1, "k", "v", 2).put(2, "k", "w", 4), "revision-without-author");
  });

  test("an acknowledged write must not disappear", () => {
    rejects(new Recorder().put(1, "k", "v", 2).get(2, "k", 2), "wrong-answer", "expected", "absent");
  });

  test("the version must be the number of puts", () => {
    const recorder = new Recorder().put(1, "k", "v", 2).put(2, "k", "w", 3);
    recorder.get(3, "k", 3, kv("k", "w", 3, { createRevision: 2, version: 1 }));
    rejects(recorder, "wrong-answer", "version 2", "the data alone would be linearizable");
  });

  test("a refused operation has no effect, and the detail names it", () => {
    const recorder = new Recorder().call(1, { op: "put", key: "k", value: "ghost" }).fail(1);
    recorder.call(9, { op: "put", key: "other", value: "x" }).lost(9);
    recorder.get(2, "k", 2, kv("k", "ghost", 2));
    rejects(recorder, "revision-without-author", "call 1", "refused");
  });

  test("a delete cannot find an absent key", () => {
    const recorder = new Recorder().put(1, "k", "v", 2).call(2, { op: "deleteRange", key: "other" });
    recorder.ok(2, 3, { op: "deleteRange", deleted: 1 });
    rejects(recorder, "wrong-answer", "0 deleted");
  });

  test("a transaction must take the branch that its compares select", () => {
    const recorder = new Recorder().put(1, "k", "v", 2).call(2, {
      op: "txn",
      compares: [{ target: "create", result: "equal", key: "k", operand: 0 }],
      success: [{ op: "put", key: "k", value: "w" }],
      failure: [],
    });
    recorder.ok(2, 3, { op: "txn", succeeded: true, responses: [{ op: "put", revision: 3 }] });
    rejects(recorder, "wrong-answer", "succeeded = false");
  });

  test("a range compare must hold for every key in the range", () => {
    const recorder = new Recorder()
      .put(1, "p/a", "v", 2)
      .put(2, "p/b", "w", 3)
      .call(3, {
        op: "txn",
        compares: [{ target: "value", result: "equal", key: "p/", rangeEnd: "p0", operand: "v" }],
        success: [{ op: "put", key: "q", value: "x" }],
        failure: [],
      });
    recorder.ok(3, 4, { op: "txn", succeeded: true, responses: [{ op: "put", revision: 4 }] });
    rejects(recorder, "wrong-answer");
  });

  test("a key must not outlive the revoke of its lease", () => {
    const recorder = new Recorder()
      .call(1, { op: "leaseGrant", lease: "7", ttlSeconds: 5 })
      .ok(1, 1, { op: "leaseGrant", lease: "7", ttlSeconds: 5 });
    recorder.put(2, "k", "v", 2, "7").call(3, { op: "leaseRevoke", lease: "7" }).ok(3, 3, { op: "leaseRevoke" });
    recorder.get(4, "k", 3, kv("k", "v", 2, { lease: "7" }));
    rejects(recorder, "revision-without-author", "call 3", "call 4");
  });

  test("a read below a completed compaction must be refused", () => {
    const recorder = new Recorder().put(1, "k", "v", 2).put(2, "k", "w", 3);
    recorder.call(3, { op: "compact", revision: 3 }).ok(3, 3, { op: "compact" });
    recorder.call(4, { op: "range", key: "k", revision: 2 }).ok(4, 3, found(kv("k", "v", 2)));
    rejects(recorder, "wrong-answer", "compacted to 3");
  });

  test("the count of a range does not depend on its limit", () => {
    const recorder = new Recorder().put(1, "a", "v", 2).put(2, "b", "w", 3);
    recorder.call(3, { op: "range", key: "a", rangeEnd: "z", limit: 1 });
    recorder.ok(3, 3, { op: "range", kvs: [kv("a", "v", 2)], count: 1, more: true });
    rejects(recorder, "wrong-answer", "count 2");
  });

  test("a watch must not report a revision before its write was called", () => {
    const recorder = new Recorder().watch(1).reply(1, 2, []);
    recorder.put(1, "k", "v", 2);
    rejects(recorder, "seen-too-early");
  });

  test("an unanswered write cannot take effect before its call", () => {
    const recorder = new Recorder().put(1, "k", "v", 3).call(2, { op: "put", key: "k", value: "late" }).lost(2);
    recorder.get(3, "k", 3, kv("k", "v", 3, { createRevision: 2, version: 2 }));
    rejects(recorder, "revision-without-author");
  });
});

describe("unknown", () => {
  test("a check that reaches its limit is unknown, never a guess", () => {
    const options: GenerateOptions = {
      ...drawOptions(3, true),
      operations: 14,
      clients: 7,
      keys: 1,
      unknownPercent: 50,
    };
    let unknown = 0;
    for (let seed = 0; seed < 50; seed++) {
      const history = generate(seed, { ...options, uniqueValues: false, fault: "none", txns: true });
      const { verdict } = decideLinearizable(compileHistory(history), 3);
      expect(verdict).not.toBe("violated");
      if (verdict === "unknown") unknown++;
    }
    expect(unknown).toBeGreaterThan(0);
  });

  test("a history with an answer but no call is invalid", () => {
    expect(check(new Recorder().ok(1, 2, { op: "put" }))?.verdict).toBe("unknown");
  });
});

describe("the header of a compaction, which etcd reads after the compaction", () => {
  const compact = (revision: number) => ({ op: "compact", revision }) as const;
  const written = (): Recorder => new Recorder().put(1, "a", "1", 2).put(2, "a", "2", 3);

  test("gives no order to concurrent compactions", () => {
    const recorder = written().call(3, compact(2)).call(4, compact(3)).ok(4, 3, { op: "compact" });
    expect(check(recorder.put(5, "a", "3", 4).ok(3, 4, { op: "compact" }))?.verdict).toBe("holds");
  });

  test("does not excuse a lower compaction that was called after a higher one had returned", () => {
    const recorder = written().call(4, compact(3)).ok(4, 3, { op: "compact" }).call(3, compact(2));
    expect(check(recorder.put(5, "a", "3", 4).ok(3, 4, { op: "compact" }))?.detail).toContain("already compacted");
  });

  test("must still be a revision that existed when the answer arrived", () => {
    const recorder = written().call(3, compact(2)).call(4, compact(3)).ok(4, 3, { op: "compact" });
    expect(check(recorder.ok(3, 4, { op: "compact" }).put(5, "a", "3", 4))?.verdict).toBe("violated");
  });
});

test("a proven violation is reported after few steps, although the search for its remark would not end", () => {
  const recorder = new Recorder();
  const puts = (id: number) =>
    Array.from({ length: 20 }, (_, at) => ({ op: "put", key: `k${(id * 7 + at) % 100}`, value: `${id}` }) as const);
  for (let id = 1; id <= 60; id++) recorder.call(id, { op: "txn", compares: [], success: puts(id), failure: [] });
  const responses = Array(20).fill({ op: "put", revision: 0 });
  for (let id = 1; id <= 60; id++) recorder.ok(id, 2, { op: "txn", succeeded: true, responses });
  recorder.get(61, "k1", 2, kv("k1", "never written", 2));
  const decision = decideLinearizable(compileHistory(recorder.events), 60_000_000);
  expect(decision.violations[0]?.rule).toBe("revision-claimed-twice");
  expect(decision.steps).toBeLessThan(250_000);
});

test("a lease in the branch that a transaction does not take may be granted later, without a reply", () => {
  const leased = { op: "put", key: "a", value: "1", lease: "7" } as const;
  const compare = { target: "version", result: "greater", key: "a", operand: 0 } as const;
  const { events } = new Recorder()
    .call(1, { op: "txn", compares: [compare], success: [leased], failure: [] })
    .ok(1, 1, { op: "txn", succeeded: false, responses: [] })
    .call(2, { op: "leaseGrant", lease: "7", ttlSeconds: 5 })
    .lost(2)
    .call(3, leased)
    .lost(3)
    .get(4, "b", 2);
  expect(verdictOf(events)).toBe("holds");
});

describe("grants and revokes at one revision", () => {
  const grant = (lease: string) => ({ op: "leaseGrant", lease, ttlSeconds: 5 }) as const;
  const revoke = { op: "leaseRevoke", lease: "7" } as const;

  test("a revoke waits for the grant of its lease, although another grant has no reply", () => {
    const recorder = new Recorder().call(1, grant("8")).lost(1);
    recorder.call(2, grant("9")).ok(2, 1, grant("9")).call(3, revoke);
    recorder.call(4, { op: "leaseRevoke", lease: "9" }).ok(4, 1, { op: "leaseRevoke" });
    recorder.call(5, grant("7")).ok(5, 1, grant("7")).ok(3, 1, { op: "leaseRevoke" });
    expect(verdictOf(recorder.events)).toBe("holds");
  });

  test("a lease may be revoked and granted again at the same time", () => {
    const recorder = new Recorder().call(1, grant("7")).ok(1, 1, grant("7"));
    recorder.call(2, revoke).call(3, grant("7")).ok(2, 1, { op: "leaseRevoke" }).ok(3, 1, grant("7"));
    expect(verdictOf(recorder.put(4, "a", "1", 2, "7").events)).toBe("holds");
  });
});

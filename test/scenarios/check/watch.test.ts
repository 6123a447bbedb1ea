import { describe, expect, test } from "vitest";
import type { CheckOptions } from "../../../scenarios/check/context.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { checkByName, deleteEvent, kv, putEvent, Recorder } from "./history-kit.ts";

const check = (recorder: Recorder, options: CheckOptions = {}): CheckResult | undefined =>
  checkByName("watch", options)?.check(recorder.events, { steps: 100_000 });
const accepts = (recorder: Recorder, options: CheckOptions = {}): void => {
  expect(check(recorder, options)).toMatchObject({ verdict: "holds", violations: [] });
};
const rejects = (recorder: Recorder, rule: string, text = "watch 1", options: CheckOptions = {}): void => {
  const result = check(recorder, options);
  expect({ verdict: result?.verdict, rule: result?.violations[0]?.rule }).toEqual({ verdict: "violated", rule });
  expect(result?.detail).toContain(text);
};

const a2 = kv("a", "1", 2);
const b3 = kv("b", "1", 3);
const a4 = kv("a", "2", 4, { createRevision: 2, version: 2 });
/** a = 1 at 2, b = 1 at 3, a = 2 at 4, delete b at 5. */
const written = (): Recorder =>
  new Recorder()
    .put(1, "a", "1", 2)
    .put(2, "b", "1", 3)
    .put(3, "a", "2", 4)
    .call(4, { op: "deleteRange", key: "b" })
    .ok(4, 5, { op: "deleteRange", deleted: 1 });

describe("accepted", () => {
  test("all changes, with one revision in each reply", () => {
    const recorder = written().watch(1).reply(1, 5, [], { created: true });
    accepts(
      recorder
        .reply(1, 2, [putEvent(a2)])
        .reply(1, 3, [putEvent(b3)])
        .reply(1, 4, [putEvent(a4)]),
    );
  });

  test("several complete revisions in one reply", () => {
    accepts(
      written()
        .watch(1)
        .reply(1, 5, [putEvent(a2), putEvent(b3), putEvent(a4), deleteEvent("b", 5)]),
    );
  });

  test("a resumed watch that continues where the last one ended", () => {
    const recorder = written()
      .watch(1)
      .reply(1, 2, [putEvent(a2)]);
    recorder.add({ type: "watchEnd", watch: 1, atMs: 500, reason: "connection lost" });
    accepts(recorder.watch(2, { startRevision: 3, resumes: 1 }).reply(2, 5, [putEvent(b3), putEvent(a4)]));
  });

  test("progress notifications at the current revision, also additional ones", () => {
    const recorder = written()
      .watch(1)
      .reply(1, 4, [putEvent(a2), putEvent(b3), putEvent(a4)]);
    accepts(recorder.reply(1, 4, [], { progress: true }).reply(1, 4, [], { progress: true }));
  });

  test("which of two writes without an answer took effect, if only a later previous value shows it", () => {
    for (const gone of ["a", "b"]) {
      const recorder = new Recorder().put(1, "a", "1", 2).put(2, "b", "1", 3);
      for (const [id, key] of [
        [3, "a"],
        [4, "b"],
      ] as const) {
        recorder.call(id, { op: "deleteRange", key }).lost(id);
      }
      recorder.put(5, "a", "2", 5).put(6, "b", "2", 6);
      const a5 = kv("a", "2", 5, gone === "a" ? {} : { createRevision: 2, version: 2 });
      const b6 = kv("b", "2", 6, gone === "b" ? {} : { createRevision: 3, version: 2 });
      for (const [id, key] of [
        [7, "a"],
        [8, "b"],
      ] as const) {
        recorder.call(id, { op: "deleteRange", key }).ok(id, id, { op: "deleteRange", deleted: 1 });
      }
      recorder.watch(1, { startRevision: 7, prevKv: true });
      accepts(recorder.reply(1, 8, [deleteEvent("a", 7, a5), deleteEvent("b", 8, b6)]));
    }
  });

  test("a filtered watch of one key", () => {
    accepts(
      written()
        .watch(1, { key: "b", noPut: true })
        .reply(1, 5, [deleteEvent("b", 5)]),
    );
  });

  test("previous values", () => {
    accepts(
      written()
        .watch(1, { prevKv: true })
        .reply(1, 4, [putEvent(a2), putEvent(b3), putEvent(a4, a2)]),
    );
  });

  test("a missing previous value whose revision is compacted", () => {
    const recorder = written().call(9, { op: "compact", revision: 4 }).ok(9, 5, { op: "compact" });
    accepts(recorder.watch(1, { key: "a", prevKv: true, startRevision: 4 }).reply(1, 4, [putEvent(a4)]));
  });

  test("a watch that is canceled with the compact revision because it is behind", () => {
    const recorder = written().call(9, { op: "compact", revision: 4 }).ok(9, 5, { op: "compact" }).watch(1);
    accepts(recorder.reply(1, 0, [], { canceled: true, compactRevision: 4 }));
  });
});

describe("refused", () => {
  test("ordered: an older revision after a newer one", () => {
    const recorder = written()
      .watch(1, { key: "a" })
      .reply(1, 4, [putEvent(a4)]);
    rejects(recorder, "watch-gap", "missed revision 2");
    const back = written()
      .watch(1)
      .reply(1, 3, [putEvent(b3)])
      .reply(1, 2, [putEvent(a2)]);
    expect(check(back)?.violations.map((violation) => violation.rule)).toContain("watch-order");
  });

  test("unique: the same revision twice", () => {
    rejects(
      written()
        .watch(1)
        .reply(1, 2, [putEvent(a2)])
        .reply(1, 2, [putEvent(a2)]),
      "watch-repeat",
    );
  });

  const both = (): Recorder =>
    new Recorder()
      .call(1, {
        op: "txn",
        compares: [],
        success: [
          { op: "put", key: "a", value: "1" },
          { op: "put", key: "b", value: "1" },
        ],
        failure: [],
      })
      .ok(1, 2, { op: "txn", succeeded: true, responses: [put2, put2] });
  const put2 = { op: "put", revision: 2 } as const;
  const b2 = kv("b", "1", 2);

  test("atomic: a revision with two changes in two replies", () => {
    const recorder = both()
      .watch(1)
      .reply(1, 2, [putEvent(a2)])
      .reply(1, 2, [putEvent(b2)]);
    const rules = check(recorder)?.violations.map((violation) => violation.rule);
    expect(rules).toEqual(["watch-incomplete", "watch-split"]);
    accepts(
      both()
        .watch(1)
        .reply(1, 2, [putEvent(a2), putEvent(b2)]),
    );
  });

  test("reliable: a missing change between two others", () => {
    rejects(
      written()
        .watch(1)
        .reply(1, 4, [putEvent(a2), putEvent(a4)]),
      "watch-gap",
      "missed revision 3",
    );
  });

  test("reliable: a missing event for a key that its lease deleted", () => {
    const recorder = new Recorder()
      .call(1, { op: "leaseGrant", lease: "7", ttlSeconds: 1 })
      .ok(1, 1, { op: "leaseGrant", lease: "7", ttlSeconds: 1 });
    recorder.put(2, "k", "v", 2, "7").at(9_000).get(3, "k", 3).put(4, "other", "v", 4);
    const k2 = kv("k", "v", 2, { lease: "7" });
    rejects(recorder.watch(1).reply(1, 4, [putEvent(k2), putEvent(kv("other", "v", 4))]), "watch-gap", "delete");
  });

  test("bookmarkable: a change after a progress notification that covered it", () => {
    const recorder = written().watch(1, { key: "b", startRevision: 4 }).reply(1, 5, [], { progress: true });
    rejects(recorder.reply(1, 5, [deleteEvent("b", 5)]), "watch-gap", "received a progress notification of revision 5");
  });

  test("a key outside the requested range", () => {
    rejects(
      written()
        .watch(1, { key: "a" })
        .reply(1, 3, [putEvent(a2), putEvent(b3)]),
      "watch-range",
      '"b"',
    );
  });

  test("a revision before the requested start", () => {
    rejects(
      written()
        .watch(1, { startRevision: 3 })
        .reply(1, 2, [putEvent(a2)]),
      "watch-before-start",
    );
  });

  test("an event that the filter excludes", () => {
    rejects(
      written()
        .watch(1, { key: "a", noPut: true })
        .reply(1, 2, [putEvent(a2)]),
      "watch-filter",
    );
  });

  test("a value that was not written", () => {
    rejects(
      written()
        .watch(1)
        .reply(1, 2, [putEvent(kv("a", "x", 2))]),
      "watch-content",
      'expected "a" = "1"',
    );
  });

  test("a wrong previous value", () => {
    const recorder = written().watch(1, { key: "a", prevKv: true, startRevision: 4 });
    rejects(recorder.reply(1, 4, [putEvent(a4, kv("a", "0", 2))]), "watch-previous");
  });

  test("a revision at which nothing changed", () => {
    rejects(
      written()
        .watch(1)
        .reply(1, 5, [putEvent(kv("a", "9", 1))]),
      "watch-ghost",
    );
  });

  test("a header that is older than its events", () => {
    rejects(
      written()
        .watch(1)
        .reply(1, 2, [putEvent(a2), putEvent(b3)]),
      "watch-header",
    );
  });

  test("a cancellation because of a compaction that was never requested", () => {
    rejects(written().watch(1).reply(1, 0, [], { canceled: true, compactRevision: 4 }), "watch-compaction");
  });

  test("a reply after the cancellation", () => {
    const recorder = written().watch(1).reply(1, 5, [], { canceled: true });
    rejects(recorder.reply(1, 2, [putEvent(a2)]), "watch-after-cancel");
  });

  test("changes that were never delivered, although the final phase was long enough", () => {
    const recorder = written()
      .watch(1)
      .reply(1, 3, [putEvent(a2), putEvent(b3)])
      .phase("final")
      .at(8_000);
    rejects(recorder.get(9, "a", 5, a4), "watch-behind", "revision 4");
    const short = written()
      .watch(1)
      .reply(1, 3, [putEvent(a2), putEvent(b3)])
      .phase("final");
    accepts(short.get(9, "a", 5, a4));
  });

  test("changes that were never delivered to a watch that its client closed long after healing", () => {
    const told = (): Recorder =>
      written()
        .watch(1)
        .reply(1, 3, [putEvent(a2), putEvent(b3)])
        .healAll();
    rejects(told().at(8_000).closeWatch(1), "watch-behind", "revision 4");
    expect(check(told().at(8_000.123).closeWatch(1))?.detail).toMatch(/ within \d+ ms after healing/);
    accepts(told().closeWatch(1));
    const member = { type: "watchEnd", watch: 1, atMs: 8_000, reason: "connection lost" } as const;
    accepts(told().add(member));
  });

  test("changes that a member never delivered, unless it is a removed etcd", () => {
    const withFaults = (target: string, ...faults: readonly string[]): Recorder => {
      const recorder = written()
        .watch(1)
        .reply(1, 2, [putEvent(a2)]);
      Object.assign(recorder.events[0] ?? {}, { target });
      for (const fault of faults)
        recorder.add({ type: "fault", atMs: 50, fault, members: ["a"], result: "done", detail: "" });
      return recorder.at(50).healAll().at(8_000).closeWatch(1);
    };
    accepts(withFaults("etcd", "removeMember"));
    rejects(withFaults("etcd", "removeMember", "addMember"), "watch-behind");
    rejects(withFaults("faultline", "removeMember"), "watch-behind");
  });

  test("a progress request without an answer, long after healing", () => {
    const asked = (): Recorder => written().watch(1, { key: "c" }).healAll().ask(1);
    rejects(asked().at(8_000).closeWatch(1), "watch-unanswered");
    expect(check(asked().at(8_000.123).closeWatch(1))?.detail).toMatch(/ within \d+ ms/);
    accepts(asked().closeWatch(1));
    accepts(asked().reply(1, 5, [], { progress: true }).at(8_000).closeWatch(1));
    const early = written().watch(1, { key: "c" }).reply(1, 5, [], { progress: true });
    rejects(early.healAll().ask(1).at(8_000).closeWatch(1), "watch-unanswered");
  });

  test("etcd may drop a progress request, so its members are not checked for an answer", () => {
    const asked = written().watch(1, { key: "c" }).healAll().ask(1).at(8_000).closeWatch(1);
    const [meta, ...rest] = asked.events;
    if (meta?.type !== "meta") throw new Error("a history begins with its meta event");
    const verdictOn = (target: string) =>
      checkByName("watch")?.check([{ ...meta, target }, ...rest], { steps: 100_000 }).verdict;
    expect(["etcd", "etcd-tls", "faultline-tls"].map(verdictOn)).toEqual(["holds", "holds", "violated"]);
  });
});

describe("a watch that starts in the future", () => {
  const future = (): Recorder => written().watch(1, { startRevision: 7 }).reply(1, 5, [], { created: true });

  test("must not be notified of a revision from which its client would resume too early", () => {
    rejects(future().reply(1, 5, [], { progress: true }), "watch-progress-early", "from revision 7");
  });

  test("may be notified early in a history of an earlier release of Faultline, but not of etcd", () => {
    const recorder = future().reply(1, 5, [], { progress: true });
    Object.assign(recorder.events[0] ?? {}, { promises: undefined });
    accepts(recorder);
    Object.assign(recorder.events[0] ?? {}, { target: "etcd" });
    rejects(recorder, "watch-progress-early");
  });

  test("may be notified of the revision before its start", () => {
    accepts(future().put(5, "c", "1", 6).reply(1, 6, [], { progress: true }));
  });

  test("need not get an answer to a progress request", () => {
    accepts(future().healAll().ask(1).at(10_000).closeWatch(1));
  });
});

test("a frequent violation does not hide one of another rule", () => {
  const recorder = written();
  for (let watch = 1; watch <= 30; watch++) recorder.watch(watch).reply(watch, 3, [putEvent(b3)]);
  recorder.watch(31, { startRevision: 9 }).reply(31, 5, [], { progress: true });
  const rules = check(recorder)?.violations.map(({ rule }) => rule);
  expect(rules).toEqual([...Array(10).fill("watch-gap"), "watch-progress-early"]);
});

/*
 * The causes of failed runs, and which of them a directory of known causes excuses. The histories are written here.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { KnownCauses } from "../../reports/files/known-causes.ts";
import { KnownFailures } from "../../reports/files/known-failures.ts";
import type { CheckResult, Violation } from "../../scenarios/check/verdict.ts";
import { crashViolation } from "../../scenarios/drive/member-log.ts";
import { causeOf, type Finding, findingsOf } from "../../scenarios/findings/causes.ts";
import type { HistoryEvent, Operation } from "../../scenarios/history/history.ts";
import { upgradedEvent } from "../../scenarios/history/upgrade.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import { quietPlan } from "../sim/quiet-plan.ts";

function violated(name: string, ...found: readonly (Partial<Violation> & { readonly rule: string })[]): CheckResult {
  const violations = found.map((violation) => ({ text: "", calls: [], watches: [], ...violation }));
  return { name, verdict: "violated", detail: "", judged: 1, violations };
}

const fault = (name: string, detail = ""): HistoryEvent => {
  return upgradedEvent({ type: "fault", atMs: 0, fault: name, members: ["n1"], result: "done", detail });
};
const call = (id: number, operation: Operation, member = "n1"): HistoryEvent => {
  return { type: "call", id, client: 1, atMs: 0, member, operation };
};
const put = (id: number, member: string, revision = id): HistoryEvent[] => [
  call(id, { op: "put", key: "k", value: `v${id}` }, member),
  { type: "return", id, client: 1, atMs: 0, outcome: "ok", revision, raftTerm: 2, answer: { op: "put" } },
];
const refused = (id: number, operation: Operation, error: string): HistoryEvent[] => [
  call(id, operation),
  { type: "return", id, client: 1, atMs: 0, outcome: "failed", error },
];

const write = { op: "put", key: "k", value: "w" } as const;
const compact = call(100, { op: "compact", revision: 7 });
const oldRead = (revision: number): HistoryEvent[] => {
  const success = [write, { op: "range", key: "k", revision } as const];
  return [compact, ...refused(101, { op: "txn", compares: [], success, failure: [] }, "any error")];
};
const denied = refused(102, write, "etcdserver: permission denied");
const ended = upgradedEvent({ type: "life", atMs: 0, member: "n1", event: "ended", detail: "exit code 1, by itself" });

/** Both members acknowledge right puts, and then both acknowledge revision 20. */
const rightPuts = [10, 11, 12, 13, 14, 15].flatMap((id) => put(id, id % 2 === 0 ? "n1" : "n2"));
const collision = [...put(20, "n1"), ...put(21, "n2", 20)];
const twice = violated("linearizable", { rule: "revision-claimed-twice", calls: [20, 21], revision: 20 });

const findingsIn = (history: readonly HistoryEvent[], ...checks: CheckResult[]) => findingsOf({ history, checks });
const causesIn = (history: readonly HistoryEvent[], ...checks: CheckResult[]): string[] =>
  findingsIn(history, ...checks).map(({ cause }) => cause);

const mechanisms: [string, string, HistoryEvent[]][] = [
  ["after a crash of one of several members", "", [fault("kill")]],
  ["after a crash of one of several members", "", [ended]],
  ["after a power loss of one of several members", "", [fault("killAll", "power lost: n1")]],
  ["after a crash during a compaction", "", [compact, fault("kill")]],
  ["after a crash that followed a defragmentation", "", [fault("defragment"), fault("kill")]],
  ["after a crash that followed a defragmentation", "", [fault("kill"), fault("defragment")]],
  [
    "after a writing transaction that read a compacted revision",
    "with writing transactions that read old revisions",
    oldRead(6),
  ],
  ["after a write that a member denied", "with changing rights", denied],
];

describe("a wrong store", () => {
  test.each(mechanisms)("has the evidence '%s' only if it lies after the last right puts", (words, _old, events) => {
    const plain = "linearizable: revision-claimed-twice";
    expect(causesIn([...rightPuts, ...events, ...collision], twice)).toEqual([`${plain} ${words}`]);
    expect(causesIn([...events, ...rightPuts, ...collision], twice)).toEqual([plain]);
    expect(causesIn([...rightPuts, ...collision, ...events], twice)).toEqual([plain]);
  });

  test("is not explained by a transaction whose old revision still exists", () => {
    expect(causesIn([...rightPuts, ...oldRead(7), ...collision], twice)).toEqual([
      "linearizable: revision-claimed-twice",
    ]);
  });

  test("is not explained by an earlier crash if one process used a revision twice", () => {
    const [first, second] = [put(20, "n1"), put(21, "n1", 20)];
    expect(causesIn([fault("kill"), ...first, ...second], twice)).toEqual(["linearizable: revision-claimed-twice"]);
    expect(causesIn([...first, fault("kill"), ...second], twice)[0]).toContain("after a crash");
  });

  test("has different causes for different wrong answers", () => {
    const history = [call(1, { op: "range", key: "k" }), call(2, { op: "deleteRange", key: "k" })];
    const wrong = (id: number, expected: string) =>
      causesIn(history, violated("linearizable", { rule: "wrong-answer", calls: [id], expected }));
    expect([wrong(1, "count 3"), wrong(1, '"k" = "v" (mod 2)'), wrong(2, "1 deleted")].flat()).toEqual([
      "linearizable: wrong-answer to a range (expected count N)",
      "linearizable: wrong-answer to a range (expected a key)",
      "linearizable: wrong-answer to a deleteRange (expected N deleted)",
    ]);
  });

  test("hides its consequences, but no earlier or independent violation of a watch", () => {
    const watch = violated(
      "watch",
      { rule: "watch-previous", watches: [1], revision: 5 },
      { rule: "watch-content", watches: [2], revision: 20 },
      { rule: "watch-range", watches: [2], revision: 21 },
    );
    expect(causesIn([...rightPuts, ...collision], twice, watch, violated("durable", { rule: "lost-write" }))).toEqual([
      "linearizable: revision-claimed-twice",
      "watch: watch-previous",
      "watch: watch-range",
    ]);
  });
});

test("a wrong store explains the failures of exercises and of progress, but no missing check of a right", () => {
  const exercises = violated(
    "exercises",
    { rule: "hash-differs", place: "reads" },
    { rule: "allowed-without-right", place: "rights: a nested put" },
    { rule: "allowed-without-right", place: "rights: a watch" },
  );
  const others = [violated("durable", { rule: "lost-write" }), violated("progress", { rule: "no-progress" })];
  expect(causesIn([...rightPuts, ...collision], twice, ...others, exercises)).toEqual([
    "linearizable: revision-claimed-twice",
    "exercises: allowed-without-right at rights: a nested put",
    "exercises: allowed-without-right at rights: a watch",
  ]);
});

const gaps = violated(
  "watch",
  { rule: "watch-gap", watches: [1], revision: 3, missed: { type: "put", beforeProgress: true } },
  { rule: "watch-repeat", watches: [1], revision: 3 },
  { rule: "watch-incomplete", watches: [2], revision: 7, missed: { type: "delete" } },
  { rule: "watch-progress-early", watches: [3] },
  { rule: "watch-gap", watches: [3], revision: 9, missed: { type: "put" } },
);

test("two bugs that break the same rule have different causes, and later errors of a watch add none", () => {
  expect(causesIn([compact], gaps)).toEqual([
    "watch: watch-gap before a progress notification",
    "watch: watch-gap of a delete at the compaction revision",
    "watch: watch-progress-early",
    "watch: watch-gap",
  ]);
});

const crash = (message: string) => violated("members-stay-up", { rule: "members-stay-up", message });

test("crashes that differ only in numbers and paths have the same cause, in every world", () => {
  const [first, second] = [crash("panic: 0x1f of /tmp/a/db is 17"), crash("panic: 0x2e of /tmp/b/db is 4")];
  expect(causesIn([], first, violated("progress", { rule: "no-progress" }))).toEqual([
    "members-stay-up: panic: N of PATH is N",
  ]);
  expect(causeOf({ checks: [second] })).toBe("members-stay-up: panic: N of PATH is N");
  const asserted = violated("invariants", {
    rule: "assertion",
    text: "an index grows (7, 5)",
    message: "an index grows",
  });
  expect(causeOf({ checks: [asserted] })).toBe("invariants: assertion: an index grows");
});

test("two nil pointers in different functions of a Go program have different causes", () => {
  const causeIn = (frame: string) => {
    const log = [
      "panic: runtime error: nil pointer",
      "",
      "goroutine 7 [running]:",
      "panic({0x1, 0x2})",
      "runtime.sigpanic()",
      frame,
      "",
    ];
    return causeOf({
      checks: [violated("members-stay-up", crashViolation("n1", { how: "exit code 2", endedAtMs: 0 }, log))],
    });
  };
  expect(["go.etcd.io/etcd/backend.(*batchTx).put(0x0, {0x1, 0x2})", "main.apply(...)"].map(causeIn)).toEqual([
    "members-stay-up: panic: runtime error: nil pointer at backend.(*batchTx).put",
    "members-stay-up: panic: runtime error: nil pointer at main.apply",
  ]);
});

describe("known causes", () => {
  const plan = quietPlan([]);
  const open = (path: string) => new KnownCauses(new KnownFailures(path), join(path, "..", "out"));
  const areKnown = (path: string, findings: readonly Finding[]) =>
    findings.map((it) => open(path).nameOf(it) !== undefined);

  /** @param names directories as version 1 wrote them */
  function directoryWith(...names: readonly string[]): string {
    const path = mkdtempSync(join(tmpdir(), "faultline-known-"));
    onTestFinished(() => rmSync(path, { recursive: true }));
    for (const name of names) {
      mkdirSync(join(path, name));
      writeFileSync(join(path, name, "plan.json"), serialisePlan(plan));
    }
    return path;
  }

  test("excuse only the same rule with the same evidence", () => {
    const stale = violated("linearizable", { rule: "real-time", calls: [20, 21], revision: 20 });
    const history = [...rightPuts, ...oldRead(6), ...collision];
    const recorded = findingsIn(history, twice);
    const others = [...findingsIn(history, stale), ...findingsIn([...oldRead(6), ...rightPuts, ...collision], twice)];
    const path = directoryWith();
    for (const finding of recorded) open(path).offer(finding, plan);
    expect(areKnown(path, [...recorded, ...others])).toEqual([true, false, false]);
  });

  test("keep causes apart that give the same file name", () => {
    const findings = ["a: b", "a, b", `${"x".repeat(150)} a`, `${"x".repeat(150)} b`].flatMap((it) =>
      findingsIn([], crash(it)),
    );
    const path = directoryWith();
    const known = open(path);
    for (const finding of findings) known.offer(finding, plan);
    expect(areKnown(path, findings)).toEqual([true, true, true, true]);
  });

  test.each(mechanisms)("of version 1 excuse a wrong store %s, but only with that evidence", (words, old, events) => {
    const path = directoryWith(`store-wrong-${(old || words).replaceAll(" ", "-")}`);
    const histories = [
      [...rightPuts, ...events, ...collision],
      [...events, ...rightPuts, ...collision],
    ];
    expect(
      areKnown(
        path,
        histories.flatMap((history) => findingsIn(history, twice)),
      ),
    ).toEqual([true, false]);
  });

  test("of version 1 excuse their watches and crashes", () => {
    const path = directoryWith(
      "watch-progress-out-of-order-with-events",
      "watch-lost-delete-at-the-compaction-revision",
      "watch-progress-before-the-start-revision",
      "members-stay-up-panic-failed-to-recover-v3-backend-N",
    );
    const findings = findingsIn([compact], gaps, crash("panic: failed to recover v3 backend 17"));
    expect(areKnown(path, findings)).toEqual([true, true, true, false, true]);
  });

  test.each([
    ["<<<<<<< HEAD", "cause.json"],
    ['{"format":"faultline-cause","version":3}', "cause.json has version 3"],
    ['{"format":"faultline-cause","version":"2"}', 'cause.json has version "2"'],
  ])("refuse the record %s", (text, message) => {
    const path = directoryWith("one");
    writeFileSync(join(path, "one", "cause.json"), text);
    expect(() => open(path)).toThrow(message);
  });
});

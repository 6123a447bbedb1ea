/*
 * The causes of failed runs, and which of them a directory of known causes excuses. The histories are written here.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { causesOf } from "../../../reports/explain/campaign/causes.ts";
import { linesOfCause } from "../../../reports/explain/campaign/entry-text.ts";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { summaryOf } from "../../../reports/files/run-directory.ts";
import { type CheckResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import { upgradedEvent } from "../../../scenarios/history/upgrade.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import {
  causeOf,
  type Finding,
  findingsOf,
  focusedOn,
  toldCausesOf,
} from "../../../scenarios/verdict/signature/signatures.ts";
import { syntheticRun } from "../../reports/synthetic.ts";
import { quietPlan } from "../../sim/scopes/cluster/quiet-plan.ts";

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

const lost = violated("durable", { rule: "lost-write", calls: [20, 21], revision: 20 });
const hashes = violated("replicas", { rule: "replica-hash" });

const findingsIn = (history: readonly HistoryEvent[], ...checks: CheckResult[]) => findingsOf({ history, checks });
const causesIn = (history: readonly HistoryEvent[], ...checks: CheckResult[]): string[] =>
  findingsIn(history, ...checks).map(({ cause }) => cause);

const mechanisms: [string, HistoryEvent[]][] = [
  ["after a crash of one of several members", [fault("kill")]],
  ["after a crash of one of several members", [ended]],
  ["after a power loss of one of several members", [fault("kill", "power lost: n1")]],
  ["after a crash during a compaction", [compact, fault("kill")]],
  ["after a crash that followed a defragmentation", [fault("defragment"), fault("kill")]],
  ["after a crash that followed a defragmentation", [fault("kill"), fault("defragment")]],
  ["after a writing transaction that read a compacted revision", oldRead(6)],
  ["after a write that a member denied", denied],
];

describe("a wrong store", () => {
  test.each(mechanisms)("has the evidence '%s' only if it lies after the last right puts", (words, events) => {
    const plain = "linearizable: revision-claimed-twice";
    expect(causesIn([...rightPuts, ...events, ...collision], twice)).toEqual([`${plain} ${words}`]);
    expect(causesIn([...events, ...rightPuts, ...collision], twice)).toEqual([plain]);
    expect(causesIn([...rightPuts, ...collision, ...events], twice)).toEqual([plain]);
  });

  test("has different causes after a crash of one member and of all", () => {
    expect(causesIn([...rightPuts, fault("killAll", "power lost: n1"), ...collision], twice)).toEqual([
      "linearizable: revision-claimed-twice after a power loss of all members",
    ]);
  });

  test("is not blamed on a denied write alone if a crash can explain it too", () => {
    expect(causesIn([...rightPuts, ...denied, fault("kill"), ...collision], twice)).toEqual([
      "linearizable: revision-claimed-twice after a crash of one of several members and after a write that a member denied",
    ]);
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

  test("explains the wrong events of its revisions, but no earlier, later or independent violation of a watch", () => {
    const watch = violated(
      "watch",
      { rule: "watch-previous", watches: [1], revision: 5 },
      { rule: "watch-content", watches: [2], revision: 20 },
      { rule: "watch-range", watches: [2], revision: 21 },
      { rule: "watch-ghost", watches: [3], revision: 500 },
    );
    expect(causesIn([...rightPuts, ...collision], twice, watch, lost)).toEqual([
      "linearizable: revision-claimed-twice",
      "durable: lost-write",
      "watch: watch-previous",
      "watch: watch-range",
      "watch: watch-ghost",
    ]);
  });
});

describe("further harms to the stored data", () => {
  const history = [...rightPuts, ...collision, ...[30, 31, 32, 33].flatMap((id) => put(id, "n1"))];
  const own = "linearizable: revision-claimed-twice";
  const toldIn = (...checks: CheckResult[]) => toldCausesOf(findingsIn(history, ...checks)).map(({ cause }) => cause);

  test("count as the bug that damaged the store", () => {
    expect(toldIn(twice, lost, hashes)).toEqual([own]);
    expect(toldIn(lost, hashes)).toEqual(["durable: lost-write"]);
  });

  test("count as another bug after a stale read, and at another time", () => {
    const stale = violated("linearizable", { rule: "real-time", calls: [20, 21], revision: 20 });
    expect(toldIn(stale, lost)).toEqual(["linearizable: real-time", "durable: lost-write"]);
    const later = violated("durable", { rule: "lost-write", calls: [33], revision: 33 });
    expect(toldIn(twice, later)).toEqual([own, "durable: lost-write"]);
  });

  const reportOf = (...known: string[]) => {
    const run = { ...syntheticRun(), history, checks: [twice, lost] };
    const knownAs = ({ cause }: Finding) => known.find((it) => it === cause);
    const summary = focusedOn(run, () => 0, knownAs) ?? expect.fail("the run has findings");
    return causesOf([{ summary: summaryOf(summary), directory: undefined }]);
  };

  test("are listed with that bug", () => {
    expect(reportOf().map(({ key }) => key)).toEqual([own]);
    expect(reportOf().flatMap(linesOfCause)).toContain("cause    also violates durable: lost-write");
  });

  test("are new causes if only that bug is excused", () => {
    const newIn = (...known: string[]) => reportOf(...known).flatMap(({ key, excuse }) => (excuse ? [] : key));
    expect(newIn(own)).toEqual(["durable: lost-write"]);
    expect(newIn("durable: lost-write")).toEqual([own]);
    expect(newIn(own, "durable: lost-write")).toEqual([]);
  });
});

describe("the causes of one mechanism", () => {
  const afterDefragment = "after a crash that followed a defragmentation";
  const runOf = (seed: number, before: HistoryEvent[], check: CheckResult, known?: string) => {
    const run = {
      ...syntheticRun(),
      scenario: "s",
      seed,
      history: [...rightPuts, ...before, ...collision],
      checks: [check],
    };
    const focused =
      focusedOn(
        run,
        () => 0,
        () => known,
      ) ?? expect.fail("the run has findings");
    return { summary: summaryOf(focused), directory: undefined };
  };
  const crash = [fault("defragment"), fault("kill")];

  test("are told together, each with a seed", () => {
    expect(causesOf([runOf(1, crash, twice), runOf(2, crash, lost)])).toMatchObject([
      {
        key: `linearizable: revision-claimed-twice ${afterDefragment}`,
        harms: [`durable: lost-write ${afterDefragment} (s 2)`],
      },
    ]);
  });

  test("are not excused together", () => {
    const causes = causesOf([runOf(1, crash, twice, "accepted"), runOf(2, crash, lost)]);
    expect(causes.flatMap(({ key, excuse }) => (excuse ? [] : key))).toEqual([
      `durable: lost-write ${afterDefragment}`,
    ]);
  });

  test("need the same evidence, and a plain crash is none for a stale read", () => {
    const stale = violated("linearizable", { rule: "real-time", calls: [20, 21] });
    const runs = [crash, [fault("kill")], [fault("kill", "power lost: n1")], denied, []].map((it) =>
      runOf(1, it, twice),
    );
    expect(causesOf([...runs, runOf(2, [], lost), runOf(3, [fault("kill")], stale)])).toHaveLength(7);
  });

  test("count a run once, and keep different forbidden calls apart", () => {
    const places = [
      "rights: a put at N without a token",
      "signTokens: a put at N by a user",
      "rights: a read at N by a user",
    ];
    const check = violated(
      "exercises",
      ...places.map((place) => ({
        rule: "allowed-without-right",
        place,
        call: place.includes("put") ? "a put" : "a read",
      })),
    );
    expect(causesOf([runOf(1, [], check)]).map(({ runs, harms }) => [runs.length, harms.length])).toEqual([
      [1, 1],
      [1, 0],
    ]);
  });
});

const stalled = violated("progress", { rule: "no-progress" });

test("a wrong store explains other checks only with evidence, and never a missing check of a right", () => {
  const exercises = violated(
    "exercises",
    { rule: "hash-differs", place: "reads" },
    { rule: "allowed-without-right", place: "rights: a watch" },
  );
  const history = [...rightPuts, ...collision];
  const [own, right] = ["linearizable: revision-claimed-twice", "exercises: allowed-without-right at rights: a watch"];
  expect(causesIn(history, twice, stalled, exercises)).toEqual([
    own,
    "progress: no-progress",
    "exercises: hash-differs at reads",
    right,
  ]);
  expect(causesIn(history, twice, hashes, exercises)).toEqual([own, "replicas: replica-hash", right]);
  const alarm = refused(30, write, "etcdserver: corrupt cluster");
  expect(causesIn([...history, ...alarm], twice, stalled, exercises)).toEqual([own, right]);
});

test("a wrong store explains a lease at that time, but none long before or after it", () => {
  const history = [...put(1, "n1"), ...rightPuts, ...collision, ...put(30, "n1")];
  const isOwnCause = (id: number) =>
    causesIn(history, twice, violated("leases", { rule: "lease-early", calls: [id] })).length === 2;
  expect([1, 20, 30].map(isOwnCause)).toEqual([true, false, true]);
});

test("a stale read after a crash explains nothing else", () => {
  const stale = violated("linearizable", { rule: "real-time", calls: [20, 21], revision: 20 });
  const gap = violated("watch", { rule: "watch-gap", watches: [1], revision: 20, missed: { type: "put" } });
  const findings = findingsIn([...rightPuts, fault("kill"), ...collision], stale, hashes, gap, stalled);
  expect(findings.map(({ check }) => check)).toEqual(["linearizable", "replicas", "watch", "progress"]);
});

test("a crash explains only the checks that needed its member while it was down", () => {
  const meta = { type: "meta", format: 1, scenario: "", seed: 1, world: "real", target: "", startRevision: 1 } as const;
  const panic = violated("members-stay-up", { rule: "members-stay-up", member: "n1", message: "panic", endedAtMs: 5 });
  const unread = violated(
    "final-reads",
    ...["n1", "n2"].map((member) => ({ rule: "final-reads", member, message: member === "n1" ? "refused" : "slow" })),
  );
  const restart: HistoryEvent = { type: "life", atMs: 9, member: "n1", event: "started", detail: "" };
  const besides = (members: string[], ...events: HistoryEvent[]) =>
    causesIn([{ ...meta, members }, ...events], panic, stalled, unread).slice(1);
  expect(besides(["n1", "n2"])).toEqual([]);
  expect(besides(["n1", "n2", "n3"])).toEqual(["progress: no-progress", "final-reads: slow"]);
  expect(besides(["n1", "n2"], restart)).toEqual([
    "progress: no-progress",
    "final-reads: refused",
    "final-reads: slow",
  ]);
});

test("a violated check without details has a cause", () => {
  expect(causesIn([], violated("durable"), violated("mine"))).toEqual(["durable: violated", "mine: violated"]);
});

test("a crash explains the failed calls of an exercise, but not its wrong answers", () => {
  const crashed = violated("members-stay-up", { rule: "members-stay-up", member: "n1" });
  const exercises = violated("exercises", { rule: "call-fails-when-healed" }, { rule: "keys-differ" });
  expect(causesIn([], crashed, exercises)).toEqual(["members-stay-up", "exercises: keys-differ"]);
});

test("ten crashes with one message do not hide a later crash with another", () => {
  const messages = [...Array.from({ length: 12 }, (_, number) => `panic: index ${number}`), "panic: other"];
  const crashes = messages.map((message) => ({ rule: "members-stay-up", text: "", calls: [], watches: [], message }));
  expect(causesIn([], resultOf("members-stay-up", crashes, 1, ""))).toEqual([
    "members-stay-up: panic: index N",
    "members-stay-up: panic: other",
  ]);
});

test("a known gap of a watch does not hide a later wrong event of that watch", () => {
  const watch = violated(
    "watch",
    { rule: "watch-gap", watches: [1], revision: 3, missed: { type: "put" } },
    { rule: "watch-content", watches: [1], revision: 9 },
  );
  expect(causesIn([], watch)).toEqual(["watch: watch-gap", "watch: watch-content"]);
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

test("a recovered panic has the place of its origin", () => {
  const frames = ["zap.Panic(0x1)", "panic({0x1, 0x2})", "mvcc.put(0x1)"].flatMap((it) => [it, "\ta.go:1"]);
  const log = ["panic: runtime error: nil [recovered]", "", "goroutine 7 [running]:", ...frames, ""];
  const findings = findingsIn(
    [],
    violated("members-stay-up", crashViolation("n1", { status: { type: "code", code: 2 }, endedAtMs: 0 }, log)),
  );
  expect(findings.map((it) => it.cause)).toEqual(["members-stay-up: panic: runtime error: nil at mvcc.put (a.go:1)"]);
});

test.each([
  ["allowed-without-right", "a nested call", "a nested call", 1],
  ["allowed-without-right", "a nested call", "a put", 2],
  ["members-differ", undefined, undefined, 1],
])("%s in two exercises with the calls %s and %s has %i mechanisms", (rule, first, second, count) => {
  const violations = [first, second].map((call, position) => ({
    rule,
    place: `exercise ${position}`,
    ...(call && { call }),
  }));
  const findings = findingsIn([], violated("exercises", ...violations));
  expect([findings.length, new Set(findings.map(({ mechanism }) => mechanism)).size]).toEqual([2, count]);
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

  test("of version 1 excuse the cause that their directory names", () => {
    const path = directoryWith("watch-watch-gap-before-a-progress-notification", "watch-lost-events");
    expect(areKnown(path, findingsIn([compact], gaps))).toEqual([true, false, false, false]);
  });

  test.each([2, 3, 4])("of version %i excuse the cause with their text", (version) => {
    const path = directoryWith("old");
    const cause = "watch: watch-gap before a progress notification";
    writeFileSync(join(path, "old", "cause.json"), JSON.stringify({ format: "faultline-cause", version, cause }));
    expect(areKnown(path, findingsIn([compact], gaps))).toEqual([true, false, false, false]);
  });

  test.each([
    ["<<<<<<< HEAD", "cause.json"],
    ['{"format":"faultline-cause","version":6}', "cause.json has version 6"],
    ['{"format":"faultline-cause","version":"2"}', 'cause.json has version "2"'],
  ])("refuse the record %s", (text, message) => {
    const path = directoryWith("one");
    writeFileSync(join(path, "one", "cause.json"), text);
    expect(() => open(path)).toThrow(message);
  });
});

/*
 * Crosses each place of an error with its words and with the evidence. The places must agree, apart from stated differences.
 */
import { describe, expect, test } from "vitest";
import { type Fault, repairOf } from "../../../scenarios/plan/faults/faults.ts";
import { assertions } from "../../../scenarios/run/checks/assertions.ts";
import type { Results } from "../../../scenarios/run/checks/conclusion.ts";
import { crashes } from "../../../scenarios/run/checks/crashes.ts";
import { exceptions } from "../../../scenarios/run/checks/exceptions.ts";
import { shutdowns } from "../../../scenarios/run/checks/shutdowns.ts";
import type { NodeEvent } from "../../../scenarios/run/events.ts";
import type { CallAges, Circumstances } from "../../../scenarios/run/excuses/evidence.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import type { Outcome } from "../../../scenarios/run/faults/fault-effect.ts";
import { NodeLogs } from "../../../scenarios/run/logs/node-logs.ts";
import { endOf, killedBy } from "../../../scenarios/run/process-ends.ts";
import { recordedLog } from "../history/logs/recorded.ts";
import { judgedBy } from "./judged-events.ts";

const [node, atMs] = ["n1", 200_000];
const times = { startedAtMs: 0, endedAtMs: atMs, pauses: [], isDiskRepaired: false, failedAtMs: undefined };

interface Scene extends Circumstances {
  readonly faults: readonly Outcome[];
}

const outcomeOf = (fault: Fault, ms: number): Outcome => ({
  fault,
  result: { members: [node], detail: "" },
  beganMs: ms,
  atMs: ms,
});
const repaired = (fault: Fault, ageMs: number, forMs = 10_000): Outcome[] => [
  outcomeOf(fault, atMs - ageMs - forMs),
  outcomeOf(repairOf(fault) ?? expect.unreachable(), atMs - ageMs),
];
const pause = (ageMs: number, forMs?: number) => repaired({ fault: "pause", target: node }, ageMs, forMs);
const none: CallAges = {
  usesSockets: false,
  isCaller: false,
  failureAgeMs: Infinity,
  silenceAgeMs: Infinity,
  answerAgeMs: Infinity,
  socketEndAgeMs: Infinity,
  pipeEndAgeMs: Infinity,
  fileEndAgeMs: Infinity,
};
const met = (ages: Partial<CallAges>) => ({ own: { ...none, ...ages }, family: { ...none, ...ages } });
const onSocket = (ages: Partial<CallAges>) => met({ usesSockets: true, ...ages });
const waiting = (ageMs: number, answerAgeMs: number, hasExpired = true) =>
  onSocket({ silenceAgeMs: 0, answerAgeMs, wait: { ageMs, hasExpired } });
const fullDisk = (ageMs: number): Scene => ({
  faults: repaired({ fault: "fillDisk", target: node }, ageMs),
  hasDiskFailed: true,
  diskErrorAgeMs: ageMs,
  calls: met({}),
});

const errors = {
  connection: "ConnectionResetError: [Errno 104] Connection reset by peer",
  end: "EOFError: Ran out of input",
  timeout: "TimeoutError: timed out",
  disk: "sqlite3.OperationalError: database or disk is full",
  other: "RuntimeError: the sum is wrong",
  assertion: "AssertionError: No space left on device, or the connection reset",
  runtime: "KeyError: 'connection reset'",
};

function resultOf({ checks, untested, excused = {} }: Results): string {
  const found = [
    checks.some(({ verdict }) => verdict === "violated") && "bug",
    untested.some(({ kind }) => kind === "doubt") && "unproven",
    ...Object.values(excused).map((count) => (count === 1 ? "excused" : `excused ${count} times`)),
  ];
  return found.filter(Boolean).join(" and ");
}

const traceback = (error: string) => [
  "Traceback (most recent call last):",
  '  File "kv.py", line 3, in <module>',
  error,
];
const ofThread = (error: string) => ["Exception in thread Thread-1:", ...traceback(error)];

function logged(lines: readonly string[], scene: Scene, ...others: NodeEvent[]): Results {
  const events = [...others];
  const logs = new NodeLogs((event) => events.push(event));
  for (const line of lines) logs.read(node, line, { atMs, ...scene });
  logs.close();
  return judgedBy(exceptions, events, { outcomes: () => scene.faults });
}

const places = {
  thread: (error, scene) => logged(ofThread(error), scene),
  process(error, { calls, faults, diskErrorAgeMs }) {
    const failedAtMs = diskErrorAgeMs === undefined ? undefined : atMs - diskErrorAgeMs;
    const end = endOf(
      { status: statusOfCommand(1), isChild: true, calls },
      { ...times, failedAtMs, log: traceback(error) },
    );
    return judgedBy(crashes, [{ type: "ended", node, atMs, end }], { outcomes: () => faults });
  },
  assertion(details, scene) {
    const assertion = {
      kind: "Unreachable",
      message: "no",
      condition: false,
      file: "kv.go",
      line: 1,
      details,
    } as const;
    return judgedBy(assertions, [{ type: "assertion", node, atMs, assertion, ...scene }], {
      outcomes: () => scene.faults,
    });
  },
} satisfies { [place: string]: (error: string, scene: Scene) => Results };

/** Each error that it does not name is a bug. */
type Expected = { readonly [error: string]: "excused" | "unproven" | "bug" };
const excused = { connection: "excused", end: "excused", timeout: "excused" } as const;
const unproven = { connection: "unproven", end: "unproven", timeout: "unproven" } as const;

describe.each<[string, Scene, Expected, { readonly [place: string]: Expected }?]>([
  ["no call and no fault", { faults: [], calls: met({}) }, {}],
  ["a fault, but no socket", { faults: pause(10_000), calls: met({}) }, {}],
  ["the end of a file", { faults: pause(10_000), calls: met({ fileEndAgeMs: 0 }) }, {}],
  ["a failed call on a socket", { faults: pause(0), calls: onSocket({ failureAgeMs: 1 }) }, excused],
  [
    "a failed call without a fault",
    { faults: [], calls: onSocket({ failureAgeMs: 1 }) },
    { ...excused, timeout: "unproven" },
  ],
  [
    "a failed call minutes after a fault",
    { faults: pause(120_000), calls: onSocket({ failureAgeMs: 1 }) },
    { ...excused, timeout: "unproven" },
  ],
  ["a silent peer", { faults: pause(0), calls: onSocket({ silenceAgeMs: 0 }) }, { ...excused, end: "unproven" }],
  [
    "a write that needs no answer",
    { faults: pause(0), calls: waiting(9, 99, false) },
    { ...unproven, connection: "excused" },
  ],
  ["the end of a pipe", { faults: [], calls: met({ pipeEndAgeMs: 0 }) }, { ...unproven, timeout: "bug" }],
  ["answers during a fault", { faults: pause(0), calls: onSocket({ answerAgeMs: 1 }) }, unproven],
  [
    "an answer, and then the end of a file",
    { faults: pause(0), calls: onSocket({ answerAgeMs: 2, fileEndAgeMs: 1 }) },
    { ...unproven, end: "bug" },
  ],
  [
    "answers since a recent fault",
    { faults: pause(10_000), calls: onSocket({ failureAgeMs: 10_000, answerAgeMs: 1 }) },
    unproven,
  ],
  [
    "answers for minutes",
    { faults: pause(120_000), calls: onSocket({ failureAgeMs: 120_000, answerAgeMs: 1 }) },
    unproven,
  ],
  [
    "a failed call of a relative",
    { faults: pause(0), calls: { ...onSocket({ failureAgeMs: 1 }), own: none } },
    unproven,
  ],
  [
    "a failed call to the disk",
    fullDisk(1),
    { disk: "excused" },
    { process: { ...excused, disk: "excused", other: "excused" } },
  ],
  ["a disk that has worked for seconds", fullDisk(20_000), { disk: "unproven" }, { process: {} }],
  ["a disk that has worked for minutes", fullDisk(120_000), {}],
  ["a fault in a drill", { faults: pause(0) }, { ...unproven, connection: "excused" }],
  ["an old fault in a drill", { faults: pause(120_000) }, unproven],
])("after %s", (_name, scene, usual, differences = {}) => {
  test.each(Object.entries(places))("each error of a %s gets its ruling", (place, judge) => {
    // Only a disk excuses an assertion Unreachable. Its details are plain text, in which a class means nothing.
    const disk = usual["disk"] ?? "bug";
    const expected: Expected = differences[place] ?? (place === "assertion" ? { disk, assertion: disk } : usual);
    expect(Object.entries(errors).map(([kind, error]) => `${kind}: ${resultOf(judge(error, scene))}`)).toEqual(
      Object.keys(errors).map((kind) => `${kind}: ${expected[kind] ?? "bug"}`),
    );
  });
});

const ofGo = (value: string) => [
  `http: panic serving 10.0.0.9:80: ${value}`,
  "goroutine 9 [running]:",
  "panic({0x1, 0x2})",
  "\truntime/panic.go:7 +0x1",
  "main.load(0x1)",
  "\t/a/main.go:20 +0x1",
];

test.for([
  ['Exception in thread "a" java.io.EOFException', "\tat Kv.load(Kv.java:5)"],
  ["thread 'a' panicked at kv.rs:2:15:", "called `Result::unwrap()` on an `Err` value: Error { kind: UnexpectedEof }"],
  ofGo("unexpected EOF"),
])("the calls decide between a torn file and a closed connection: %s", (lines) => {
  const after = (ages: Partial<CallAges>) => resultOf(logged(lines, { faults: [], calls: onSocket(ages) }));
  expect([after({ fileEndAgeMs: 0 }), after({ socketEndAgeMs: 0 })]).toEqual(["bug", "excused"]);
});

test("a server must not panic with a refusal", () => {
  expect(resultOf(logged(ofGo("not the leader"), { faults: pause(0), calls: onSocket({ failureAgeMs: 1 }) }))).toBe(
    "bug",
  );
});

test("a thread may report the error of its disk after a long pause", () => {
  const scene = fullDisk(120_000);
  expect(resultOf(logged(ofThread(errors.disk), { ...scene, faults: [...scene.faults, ...pause(0, 120_000)] }))).toBe(
    "excused",
  );
});

test("an unproven error is a doubt with its message", () => {
  expect(logged(ofThread(errors.end), { faults: [] }).untested).toMatchObject([
    { name: `error of n1 "${errors.end}"` },
  ]);
});

test("a disk error is listed only if its node has survived it", () => {
  const log = [...ofThread(errors.disk), "FATAL: a worker has failed"];
  const end = endOf({ status: statusOfCommand(1) }, { ...times, failedAtMs: atMs, log });
  const listed = (...ends: NodeEvent[]) => logged(log, fullDisk(0), ...ends).untested.length;
  expect([listed(), listed({ type: "ended", node, atMs, end })]).toEqual([1, 0]);
  const killedAfter = (ms: number) => listed({ type: "ended", node, atMs: atMs + ms, end: killedBy("SIGKILL") });
  expect([-1, 10, 60_000].map(killedAfter)).toEqual([1, 0, 1]);
});

test.for([
  [1, ["fatal: no quorum"], ["exits", "members-stay-up"]],
  [1, traceback(errors.other), ["exits", "members-stay-up", "shutdowns"]],
  [2, ["panic: no quorum"], ["members-stay-up", "shutdowns"]],
  [134, [], ["members-stay-up", "shutdowns"]],
  [139, [], []],
  [1, ["installed a handler for SIGSEGV", "fatal: no quorum"], ["exits", "members-stay-up"]],
  [134, ["got signal 11", "writing a report"], []],
  [1, ["got signal 11", "writing a report"], []],
  [134, recordedLog("c-assert"), []],
  [1, traceback(errors.runtime), []],
  [2, ["panic: runtime error: index out of range"], []],
] as const)("an end with the code %i and the log %j is allowed by excepting %j", ([code, log, expected]) => {
  const allows = (name: string): boolean => {
    const wasAsked = name === "shutdowns";
    const end = endOf({ status: statusOfCommand(code) }, { ...times, wasAsked, log });
    const results = judgedBy(wasAsked ? shutdowns : crashes, [{ type: "ended", node, atMs, end }], {
      excepts: (it) => it === name,
    });
    return resultOf(results) === "excused";
  };
  expect(["exits", "members-stay-up", "shutdowns", "idle"].filter(allows)).toEqual(expected);
});

test.for([
  ["during a fault", 30, pause(0).slice(0, 1), "excused 30 times"],
  ["briefly after a fault", 3, pause(0), "excused 3 times"],
  ["for seconds after a fault", 9, pause(0), "unproven and excused 9 times"],
  ["for ever after a fault", 30, pause(0), "bug and unproven and excused 30 times"],
  ["without any fault", 30, [], "unproven and excused 30 times"],
] as const)("a node that may exit does so %s", ([, length, faults, expected]) => {
  const end = endOf({ status: statusOfCommand(1) }, { ...times, log: ["fatal: no quorum"] });
  const events = Array.from({ length }, (_, at): NodeEvent => ({ type: "ended", node, end, atMs: atMs + 1_000 * at }));
  const restart = outcomeOf({ fault: "restart", target: "n2" }, atMs + 20_000);
  const results = judgedBy(crashes, events, { outcomes: () => [...faults, restart], excepts: (it) => it === "exits" });
  expect(resultOf(results)).toBe(expected);
  expect(Object.keys(results.excused ?? {})).toEqual([expect.stringMatching(/^allowed exit ".*no quorum"$/)]);
});

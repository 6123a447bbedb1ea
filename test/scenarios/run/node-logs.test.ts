/*
 * Recovered panics in the logs of nodes, and the errors that tell halts apart.
 */

import { expect, test } from "vitest";
import { causesOf as entriesOf } from "../../../reports/explain/campaign/causes.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { exceptions } from "../../../scenarios/run/checks/exceptions.ts";
import type { NodeEvent } from "../../../scenarios/run/events.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import { News } from "../../../scenarios/run/logs/news.ts";
import { NodeLogs } from "../../../scenarios/run/logs/node-logs.ts";
import type { ExitReason } from "../../../scenarios/run/process-exit.ts";
import { findingsOf, sameBugIn, toldCausesOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { Recorder } from "../check/history-kit.ts";
import { listedRun } from "../verdict/listed-run.ts";
import { judgedBy } from "./judged-events.ts";

function logsOf(lines: readonly string[], hasDiskFailed = false, reason?: ExitReason) {
  const events: NodeEvent[] = [];
  const logs = new NodeLogs((event) => events.push(event));
  logs.started("n1");
  for (const line of lines) logs.read("n1", line, { atMs: 7, hasDiskFailed, diskErrorAgeMs: 0 });
  logs.close();
  const end = reason && { status: statusOfCommand(2), reason, wasAsked: false, log: lines };
  if (end !== undefined) events.push({ type: "ended", node: "n1", atMs: 7, end });
  return { ...judgedBy(exceptions, events), reader: logs };
}

const causesOf = ({ checks }: Pick<ReturnType<typeof logsOf>, "checks">) =>
  findingsOf({ history: [], checks }).map(({ cause }) => cause);
const nilMap = "assignment to entry in nil map";
const stackOf = (name: string): string[] => [
  ...["goroutine 9 [running]:", "runtime/debug.Stack()", "\truntime/debug/stack.go:26 +0x1"],
  ...["main.recovering.func1()", "\t/a/main.go:5 +0x1", "panic({0x1, 0x2})", "\truntime/panic.go:7 +0x1"],
  ...[`main.${name}(0x1)`, "\t/a/main.go:20 +0x1"],
];

test.for<[string, (name: string) => string[]]>([
  ["net/http", (name) => [`2026/01/01 00:00:01 http: panic serving 10.0.0.9:4711: ${nilMap}`, ...stackOf(name)]],
  [
    "slog",
    (name) => [
      JSON.stringify({
        level: "ERROR",
        msg: `http: panic serving 10.0.0.9:80: ${nilMap}\n${stackOf(name).join("\n")}`,
      }),
    ],
  ],
  [
    "zap",
    (name) => [
      JSON.stringify({ level: "error", msg: "recovered from panic", panic: nilMap, stack: stackOf(name).join("\n") }),
    ],
  ],
  ["Println", (name) => [`panic: ${nilMap}`, ...stackOf(name)]],
])("each panic that %s logs is a violation with its function", ([, logged]) => {
  const causes = causesOf(logsOf([...logged("put"), "next request", ...logged("put"), ...logged("get")]));
  expect(causes.map((cause) => cause.replace(": panic:", ":"))).toEqual(
    ["put", "get"].map((name) => `member-logs: survived-panic: ${nilMap} at main.${name} (main.go:20)`),
  );
});

const value = "the index went back";
const ownStack = stackOf("put").toSpliced(1, 2);

test.for<[string, string[]]>([
  ["runtime.Stack", [`panic: ${value}`, "", ...ownStack]],
  ["echo", [`2026/01/01 00:00:01 [PANIC RECOVER] ${value} ${ownStack[0]}`, ...ownStack.slice(1)]],
  ["gin", ["[Recovery] 2026/01/01 - 00:00:01 panic recovered:", value, ...stackOf("put")]],
  ["a server's own words", [`Recovered in handler: ${value}`, ...stackOf("put")]],
  ["a field", [JSON.stringify({ level: "ERROR", msg: "oops", panic: value, stack: stackOf("put").join("\n") })]],
])("a stack with the frame of a panic is a violation, with %s", ([, lines]) => {
  const causes = causesOf(logsOf(["an earlier line", ...lines, "a later line", ...lines]));
  expect(causes).toEqual([
    expect.stringMatching(
      /^member-logs: survived-panic: (?:[\w ]+: )?the index went back at main\.put \(main\.go:20\)$/,
    ),
  ]);
});

test("a panic that ends its process has only the cause of the crash", () => {
  const dump = [`panic: ${nilMap}`, "", "goroutine 9 [running]:", "main.put(0x1)", "\t/a/main.go:20 +0x1"];
  const log = [`recovered from panic: ${nilMap}`, ...stackOf("put"), ...dump];
  const crash = resultOf(
    "members-stay-up",
    [crashViolation("n1", { status: { type: "code", code: 2 }, endedAtMs: 0 }, log)],
    1,
    "",
  );
  expect(causesOf(logsOf(dump, false, "crash"))).toEqual([]);
  expect(causesOf({ checks: [crash, ...logsOf(log, false, "crash").checks] })).toEqual([
    `members-stay-up: panic: ${nilMap} at main.put (main.go:20)`,
  ]);
});

test.for([
  ["failed to save [recovered]", 0],
  ["failed to save [recovered, repanicked]", 0],
  ["failed to save", 0],
  ["something else", 1],
] as const)("a logged panic before the crash with %j gives %i violations", ([crash, count]) => {
  const logged = { level: "panic", msg: "job failed", panic: "failed to save", stacktrace: stackOf("put").join("\n") };
  const dump = [`panic: ${crash}`, "", "goroutine 9 [running]:", "main.put(0x1)", "\t/a/main.go:20 +0x1"];
  expect(causesOf(logsOf([JSON.stringify(logged), ...dump], true, "disk"))).toHaveLength(count);
});

test.for([
  ["sync /data/log: input/output error", true, 0],
  ["sync /data/log: input/output error", false, 1],
  [nilMap, true, 1],
] as const)("a recovered panic with %j and a failed disk: %s gives %i violations", ([value, hasDiskFailed, count]) => {
  const logs = logsOf([`http: panic serving 10.0.0.9:80: ${value}`, ...stackOf("put")], hasDiskFailed);
  expect([causesOf(logs).length, logs.untested.length]).toEqual([count, 1 - count]);
});

test("a panic that ends its process is judged as an exit, although it looks like a recovered one", () => {
  const log = ["panic: FATAL: cannot flush the file: 5", "", ...ownStack];
  expect([causesOf(logsOf(log, true, "disk")), causesOf(logsOf(log, true)).length]).toEqual([[], 1]);
});

test("the panics of other goroutines at the end of a process belong to that end", () => {
  const twice = [1, 2].flatMap((file) => [`panic: cannot flush file ${file}: 5`, "", ...ownStack]);
  const mixed = ["panic: cannot flush: 5", "", ...ownStack.toSpliced(3, 0, "FATAL: cannot rename: 5")];
  expect([twice, mixed].map((log) => causesOf(logsOf(log, true, "disk")))).toEqual([[], []]);
});

test.for([
  ["no symbols", [], true],
  ["only a function", ["   4: kv::main"], true],
  ["the line of its caller", ["   4: kv::age", "             at ./src/main.rs:2:40"], false],
] as const)("a panic in Rust's library with %s is vague unless it has a line", ([, frames, isVague]) => {
  const log = [
    "thread 'main' panicked at /rustc/5980/library/core/src/time.rs:1201:31:",
    "overflow when subtracting durations",
    "stack backtrace:",
    ...frames,
  ];
  const ended = crashViolation("n1", { status: statusOfCommand(101), endedAtMs: 7 }, log);
  const survived = logsOf(log).checks.flatMap(({ violations }) => violations);
  expect([ended, ...survived].map((it) => it.isVague === true)).toEqual([isVague, isVague]);
});

test("a line that only mentions panics is none", () => {
  expect(
    causesOf(
      logsOf([
        'INFO enabled name="caught panic logger"',
        "interface conversion: value is no string",
        " panic: false",
        "panic: false",
        "level=info msg=set log-level=panic",
      ]),
    ),
  ).toEqual([]);
});

function haltedRun({
  wroteMs = 0,
  log = [] as readonly string[],
  error = "no answer within 400 ms",
  blocked = [] as readonly string[],
}) {
  const progress = resultOf("progress", [{ rule: "no-progress", text: "", calls: [], watches: [] }], 1, "");
  const put = new Recorder().put(9, "k", "v", 2).events.map((event) => ({ ...event, member: "n1", atMs: wroteMs }));
  const history: HistoryEvent[] = [...put, { type: "return", id: 1, client: 1, atMs: 1, outcome: "unknown", error }];
  const silent = { rule: "final-reads", text: "", calls: [], watches: [], member: "n1", message: error };
  return {
    history,
    checks: logsOf(log).reader.explainHalts([progress, resultOf("final-reads", [silent], 1, "")], () => blocked),
  };
}

function haltOf(how: Parameters<typeof haltedRun>[0]) {
  const [{ cause, isVague } = expect.unreachable()] = findingsOf(haltedRun(how));
  return isVague ? `vague ${cause}` : cause;
}

test("a halt is one cause, although the final reads fail too, and whichever call meets it", () => {
  const [ofWrite, ofAppend] = ["write", "append"].map((name) =>
    toldCausesOf(findingsOf(haltedRun({ error: `${name}: read-only` }))).map(({ cause }) => cause),
  );
  expect([ofWrite, ofAppend]).toEqual(Array(2).fill(["progress: no-progress (writes fail with: read-only)"]));
});

const log = ["level=error msg=metrics"];

test.each<[string, number, Parameters<typeof haltedRun>[0][]]>([
  [
    "two deadlocks with a harmless error",
    2,
    [
      { log, blocked: ["send"] },
      { log, blocked: ["reindex"] },
    ],
  ],
  ["a loop that is seen at several places", 1, [{ log, blocked: ["send"] }, { log }, { log, blocked: ["a", "b"] }]],
  ["a deadlock with a further caller", 1, [{ blocked: ["a", "b", "put"], error: "busy" }, { blocked: ["a", "b"] }]],
  [
    "a waiting caller and two deadlocks",
    3,
    [{ blocked: ["put"] }, { blocked: ["a", "put"] }, { blocked: ["b", "put"] }],
  ],
  [
    "a refusal and a deadlock with a harmless error",
    2,
    [
      { log, error: "read-only" },
      { log, blocked: ["a"] },
    ],
  ],
  ["a harmless error with and without another", 2, [{ log }, { log: [...log, "level=error msg=gap"] }]],
  ["silence, a refusal, an error and a deadlock", 4, [{}, { error: "read-only" }, { log }, { blocked: ["a"] }]],
])("the halts of %s are %i entries, in any order", (_case, entries, halts) => {
  const runs = halts.map((halt) => listedRun(haltedRun(halt)));
  expect([entriesOf(runs).length, entriesOf(runs.toReversed()).length]).toEqual([entries, entries]);
});

test("the errors of clients are no evidence for a node that is not ready, if they have also written", () => {
  const healing = { type: "phase", atMs: 0, phase: "liveness" } as const;
  const history = [healing, ...haltedRun({ error: "lease not found" }).history];
  const checks = [resultOf("restarts", [{ rule: "not-ready", text: "", calls: [], watches: [] }], 1, "")];
  expect(findingsOf({ history, checks })).toMatchObject([{ cause: "restarts: not-ready", isVague: true }]);
});

/** A final read through n1 fails, while n2 is blocked in these functions. */
function forwardedRead(message: string, ...blocked: string[]) {
  const logs = new NodeLogs(() => undefined);
  logs.started("n1");
  logs.started("n2");
  const read = resultOf(
    "final-reads",
    [{ rule: "final-reads", text: "", calls: [], watches: [], member: "n1", message }],
    1,
    "",
  );
  return { history: [], checks: logs.explainHalts([read], (node) => (node === "n2" ? blocked : [])) };
}

test("only a silent node gets the blocked functions of the others into its cause", () => {
  expect(["timeout", "read-only"].flatMap((error) => causesOf(forwardedRead(error, "main.apply")))).toEqual([
    "final-reads: timeout (blocked in main.apply)",
    "final-reads: read-only",
  ]);
});

test("a smaller run shows the same halt with another error, and with other methods of the same type", () => {
  const large = forwardedRead("the queue is full", "main.(*log).Append", "main.wait");
  const isSame = (...blocked: string[]): boolean =>
    sameBugIn(forwardedRead("timeout", ...blocked), large, "final-reads: the queue is full") !== undefined;
  expect([
    isSame("main.(*log).Read", "main.(*log).Trim", "main.wait"),
    isSame("main.(*peer).Read", "main.(*peer).Trim", "main.wait"),
    isSame("main.(*log).Read"),
  ]).toEqual([true, false, false]);
});

test("a smaller run shows the same halt if it has a part of its signs, and few others", () => {
  const large = haltedRun({ blocked: ["main.compact", "main.put", "main.send"] });
  const causeIn = (...blocked: string[]) => sameBugIn(haltedRun({ blocked }), large, findingsOf(large)[0]?.cause ?? "");
  expect([causeIn("main.compact"), causeIn("main.put", "main.a", "main.b"), causeIn()]).toEqual([
    "progress: no-progress (blocked in main.compact)",
    undefined,
    undefined,
  ]);
});

test("a smaller run shows the same deadlock if it stops only the reads of a node", () => {
  const large = haltedRun({ blocked: ["main.compact", "main.put"] });
  const causeIn = (...blocked: string[]) =>
    sameBugIn(forwardedRead("timeout", ...blocked), large, findingsOf(large)[0]?.cause ?? "");
  expect([causeIn("main.put"), causeIn("main.other")]).toEqual([
    "final-reads: timeout (blocked in main.put)",
    undefined,
  ]);
});

test("the errors and waits of the search for leaks explain no violation before it", () => {
  const logs = new NodeLogs(() => undefined);
  logs.read("n1", "level=error msg=early", { atMs: 1 });
  logs.keepSigns(() => ["main.early"]);
  logs.started("n1");
  logs.read("n1", "level=error msg=late", { atMs: 2 });
  const halt = resultOf("progress", [{ rule: "no-progress", text: "", calls: [], watches: [] }], 1, "");
  expect(logs.explainHalts([halt], () => ["main.late"])[0]?.violations).toMatchObject([
    { logged: [{ text: "early" }], blockedIn: ["main.early"] },
  ]);
});

test("a repeated error has the time of its first line, also after a restart", () => {
  const logs = new NodeLogs(() => undefined);
  for (const atMs of [1, 2, 3]) {
    logs.started("n1");
    logs.read("n1", "level=error msg=metrics", { atMs });
  }
  const halt = resultOf("progress", [{ rule: "no-progress", text: "", calls: [], watches: [] }], 1, "");
  expect(logs.explainHalts([halt])[0]?.violations).toMatchObject([{ logged: [{ firstMs: 1, atMs: 3 }] }]);
});

test("a halt has the cause of its logged error, its refusal or its blocked functions", () => {
  const noise = [
    "2026/01/01 00:00:02 [ERROR] raft: dial tcp 10.0.0.2:81: connection refused",
    "2026/01/01 00:00:03 [INFO] not yet",
  ];
  expect([
    haltOf({ log: ["2026/01/01 00:00:01 [ERROR] apply 17 failed", ...noise], blocked: ["main.put"] }),
    haltOf({ error: "the store is read-only since 17" }),
    haltOf({ log: noise, blocked: ["main.put", "main.compact", "main.put"] }),
    haltOf({ log: noise }),
    haltOf({ log: ["config file not found"], wroteMs: 8 }),
  ]).toEqual([
    "progress: no-progress (the log says: apply N failed; blocked in main.put)",
    "progress: no-progress (writes fail with: the store is read-only since N)",
    "progress: no-progress (blocked in main.compact, main.put)",
    "vague progress: no-progress",
    "vague progress: no-progress",
  ]);
});

test("a line is news unless its node has just logged the same words", () => {
  const news = new News();
  const lines = [
    ["n1", "12:00:01 cannot reach 10.0.0.2", 0],
    ["n1", "12:00:02 cannot reach 10.0.0.3", 900],
    ["n2", "12:00:02 cannot reach 10.0.0.3", 900],
    ["n1", "12:00:03 cannot reach 10.0.0.2", 1_800],
    ["n1", "12:00:09 cannot reach 10.0.0.2", 9_000],
  ] as const;
  expect(lines.map(([node, line, atMs]) => news.isNew(node, line, atMs))).toEqual([true, false, true, false, true]);
});

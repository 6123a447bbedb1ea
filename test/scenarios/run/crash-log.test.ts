/*
 * The cause of a crash identifies its bug, in each way in which servers log one.
 */
import { expect, test } from "vitest";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import { identityOf } from "../../../scenarios/history/logs/identity.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import { crashReasonIn, crashViolation, isRuntimeError } from "../../../scenarios/run/logs/crash-log.ts";
import { findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { loggers, type Run, runs, runtimes } from "../history/logs/loggers.ts";

function findingOf(log: readonly string[], code = 1) {
  const check = resultOf(
    "members-stay-up",
    [crashViolation("n1", { status: statusOfCommand(code), endedAtMs: 0 }, log)],
    1,
    "",
  );
  return findingsOf({ history: [], checks: [check] })[0] ?? expect.unreachable();
}

test.each([
  "kv: kv.c:12: put: Assertion `n == 0' failed.",
  "kv.c:12:5: runtime error: signed integer overflow: 1 + 2147483647 cannot be represented in type 'int'",
])("a crash quotes the words of its log, and not those of its cause: %s", (line) => {
  const { text } = crashViolation("n1", { status: statusOfCommand(1), endedAtMs: 0 }, [line]);
  expect(line).toContain(text.split("its log says: ")[1]);
});

/** The second run also has the errors that its faults cause in any server. */
const earlierLinesOf = (run: Run): string[] => [
  `2026/01/01 ${run.time} listening on 10.0.0.${run.pid % 256}:80`,
  ...(run === runs[0]
    ? []
    : [`2026-01-01T${run.time}Z [ERROR] raft: failed to heartbeat: dial tcp 10.0.0.2:81: connection refused`]),
];

const errors: readonly ((run: Run) => string)[] = [
  ({ pid }) => `the port ${pid} for metrics is in use`,
  ({ pid }) => `the term went back to ${pid}`,
  ({ folder }) => `open ${folder}/index.db: no such file or directory`,
  ({ folder }) => `open ${folder}/snapshot.db: no such file or directory`,
  () => "invariant 1",
  () => "invariant 2",
];

test.for(Object.entries(loggers))("with %s, each error has one cause of its own", ([, logger]) => {
  const findings = errors.map((error) =>
    runs.map((run) => findingOf([...earlierLinesOf(run), ...logger(error(run), run)])),
  );
  const causes = findings.map(([first]) => first?.cause);
  expect(findings.map(([, second]) => second?.cause)).toEqual(causes);
  expect(new Set(causes).size).toBe(errors.length);
  expect(causes[0]).toContain("the port N for metrics is in use");
  expect(causes.join()).not.toMatch(/2026|N:N|\/|(?<!\.\w+|:12):\d|\p{Cc}/u);
  expect(findings.flat().filter(({ isVague }) => isVague)).toEqual([]);
  expect(findings[1]?.[0]?.violation.text).toContain("the term went back to 1");
});

test.for(Object.entries(runtimes))("a runtime error of %s has the cause of its function", ([, logger]) => {
  const causes = ["append", "compact"].map((name) => runs.map((run) => findingOf(logger(name, run)).cause));
  expect(causes).toEqual(["append", "compact"].map((name) => runs.map(() => expect.stringContaining(name))));
  expect(causes.map((ofRuns) => new Set(ofRuns).size)).toEqual([1, 1]);
  expect(runs.map((run) => isRuntimeError(logger("append", run)))).toEqual([true, true]);
});

test.for([
  [['{"level":"ERROR","msg":"broken","invariant":"terms grow","term":"7"}'], "broken invariant=terms grow"],
  [["2026/01/01 00:00:09 cannot read snapshot: EOF", "2026/01/01 00:00:09 left"], "cannot read snapshot: EOF; left"],
  [["2026/01/01 00:00:01 config file not found", "2026/01/01 00:00:09 two leaders in term 4"], "two leaders in term N"],
  [["00:00:01 ERROR no stats.conf", "00:00:09 INFO compacted the index"], "exit code 1 without a logged reason"],
] as const)("the log %j has the cause %j", ([log, identity]) => {
  expect(findingOf(log).cause).toBe(`members-stay-up: ${identity}`);
});

test("a panic through a helper has the cause of its caller", () => {
  const frames = ["main.must(...)", "\t/a/main.go:3", "main.run.load.func2()", "\t/a/main.go:9 +0x1"];
  const log = ["panic: EOF", "", "goroutine 1 [running]:", ...frames];
  expect([findingOf(log).cause, isRuntimeError(log)]).toEqual([
    "members-stay-up: panic: EOF at main.load.func2 (main.go:9) and main.must (main.go:3)",
    false,
  ]);
});

test.for([
  [[], "exit code 3", 3],
  [["2026/01/01 00:00:00 serving", "2026/01/01 00:00:09 server stopped"], "exit code 1", 1],
  [["compacted 7 entries"], "SIGSEGV", 139],
] as const)("the log %j gives no reason for %s, so its cause is vague", ([log, how, code]) => {
  expect(findingOf(log, code)).toMatchObject({
    cause: `members-stay-up: ${how} without a logged reason`,
    isVague: true,
  });
});

test("the reason of a crash is the first panic, not that of a deferred function", () => {
  const log = ["panic: failed to open snapshot backend [recovered]", "\tpanic: execute job failed", "", "goroutine 9"];
  expect(crashReasonIn(log)).toBe(log[0]);
});

test.for(["Usage:", "Usage of /bin/kv:"])("the complaint about an argument is the reason, and not %j", (usage) => {
  expect(crashReasonIn(["flag needs an argument: -dir", usage, "  -dir string"])).toBe("flag needs an argument: -dir");
  expect(crashReasonIn([usage])).toBe(usage);
});

test.for([
  ["read tcp 10.0.0.1:80->10.0.0.2:4711: i/o timeout after 1.5s", "read tcp N->N: i/o timeout after N"],
  ["member 8e9e05c52164694d of 123e4567-e89b-abcd-a456-426614174000 at 2026-01-01T00:00:01.5Z", "member N of N at N"],
  ["crc32 of /data/wal/0001.wal is 0x1f, errno 5", "crc32 of N.wal is N, errno 5"],
  ["write /data/wal/0000000000000000-0000000000000000.wal: no space", "write N.wal: no space"],
  ["lock /data at store.go:12: busy \x1b[2J\0", "lock PATH busy \\x1b[N\\x00"],
])("the identity of %j is %j", ([message = "", identity]) => {
  expect(identityOf(message)).toBe(identity);
});

test("long messages that differ only in their middle have different identities", () => {
  const [first, second] = ["a", "b"].map((middle) => identityOf(`${"x ".repeat(200)}${middle}${" x".repeat(200)}`));
  expect([first === second, (first?.length ?? 0) <= 200]).toEqual([false, true]);
});

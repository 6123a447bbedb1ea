/*
 * An accepted crash excuses its own place in the source, and no other.
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { type Exit, statusOfCommand } from "../../../scenarios/run/exit.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import { type Finding, findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { quietPlan } from "../../sim/scopes/cluster/quiet-plan.ts";
import { recordedLog } from "../history/logs/recorded.ts";

const open = (path: string) => new KnownCauses(new KnownFailures(join(path, "known")), join(path, "out"));

function crashOf(log: readonly string[], exit: Exit = { status: statusOfCommand(1) }): Finding {
  const check = resultOf("members-stay-up", [crashViolation("n1", { ...exit, endedAtMs: 0 }, log)], 1, "");
  return findingsOf({ history: [], checks: [check] })[0] ?? expect.unreachable();
}

test.for<[string, (line: number) => string]>([
  ["twins.c", (line) => `kv: twins.c:${line}: load: Assertion \`ok' failed.`],
  ["twins.rs", (line) => `thread 'main' panicked at src/twins.rs:${line}:5:\nexplicit panic`],
  ["twins.go", (line) => `panic: EOF\n\ngoroutine 1 [running]:\nmain.load()\n\texample.com/kv/twins.go:${line} +0x1`],
  ["Twins.java", (line) => `java.lang.NullPointerException\n\tat org.kv.Twins.load(Twins.java:${line})`],
  [
    "twins.py",
    (line) => `Traceback (most recent call last):\n  File "/ci/twins.py", line ${line}, in load\nAssertionError`,
  ],
  ["twin-lines.js", (line) => `TypeError: x is not a function\n    at load (/ci/twin-lines.js:${line}:9)`],
])("of two equal lines in %s, only the accepted one is excused, wherever an edit moves it", ([file, logOf]) => {
  const source = "open(index)\nrequire(ok)\nopen(log)\nrequire(ok)\n";
  const path = temporaryFolder({ [`src/${file}`]: source });
  const crashAt = (line: number) => crashOf(logOf(line).split("\n"));
  const excusedLines = () => [2, 4, 6].filter((line) => open(path).nameOf(crashAt(line)) !== undefined);
  const store = { target: `${join(path, "kv.ts")}:at=/a/b`, hash: "0" };
  open(path).offer(crashAt(4), { ...quietPlan([]), target: { kind: "store", store, builds: [] } });
  expect(excusedLines()).toEqual([4]);
  writeFileSync(join(path, "src", file), `start()\n\n${source}`);
  expect(excusedLines()).toEqual([6]);
  rmSync(join(path, "src", file));
  expect(excusedLines()).toEqual([4]);
});

/** The end of a native guest in these functions, innermost first. */
const signalIn = (signal: string, ...names: readonly string[]): Exit => ({
  status: { type: "signal", signal },
  stack: ["raise", ...names].map((name) => ({ function: name, module: "kv", offset: 16, isOwn: name !== "raise" })),
});
const exit: Exit = { status: statusOfCommand(1) };

test.for<[string, Exit, { readonly [line: string]: number }]>([
  ["SIGSEGV at load+0x10", signalIn("SIGSEGV", "load", "main"), { "ERROR cannot find the config": 0 }],
  [
    "SIGABRT at main+0x10 and Log::load(int)+0x10",
    signalIn("SIGABRT", "Log::load(int)", "main"),
    { "loaded the index": 50 },
  ],
  ["SIGABRT at load+0x10 and die+0x10", signalIn("SIGABRT", "die", "load", "main"), {}],
  ["SIGABRT at load+0x10 and give_up+0x10", signalIn("SIGABRT", "give_up", "load", "main"), { "two leaders": 0 }],
  ["two leaders at load+0x10", signalIn("SIGABRT", "load", "main"), { "ERROR slow disk": 1, "FATAL two leaders": 0 }],
  ["SIGABRT without a logged reason", signalIn("SIGABRT"), { "cannot find the config": 50 }],
  ["exit code 1 without a logged reason", exit, { "loaded the index": 500 }],
  ["SIGABRT at trim+0x10 and oops+0x10", signalIn("SIGABRT", "oops", "trim", "main"), {}],
  ["SIGILL at trim+0x10 and oops+0x10", signalIn("SIGILL", "oops", "trim", "main"), {}],
  ["exit code 1 without a logged reason", exit, { "ERROR no stats.conf": 900, "INFO compacted the index": 0 }],
  ["exit code 1 without a logged reason", exit, { "WARN cannot find stats.conf": 900, "INFO ready": 0 }],
  ["two leaders", exit, { "ERROR no stats.conf": 900, "INFO ready": 899, "two leaders": 0 }],
  ["two leaders", exit, { "ERROR two leaders": 900, "INFO shutting down": 899, "INFO wrote the index": 0 }],
  ["two leaders", exit, { "loaded the index": 1, "two leaders": 0 }],
  ["cannot read the log", exit, { "cannot find the config": 500, "loaded the index": 1, "cannot read the log": 0 }],
  ["two leaders", exit, { "kv: kv.c:7: work: Assertion `ok' failed.": 5_000, "two leaders": 0 }],
])("the cause %j has no unrelated line (%#)", ([cause, end, agesMs]) => {
  expect(crashOf(Object.keys(agesMs), { ...end, logAgesMs: Object.values(agesMs) }).cause).toBe(
    `members-stay-up: ${cause}`,
  );
});

test("a released record of version 4 opens, and excuses no crash whose signature is now more exact, or vague", () => {
  const records: { readonly [log: string]: object } = JSON.parse(
    readFileSync(join(import.meta.dirname, "released/version-4.json"), "utf8"),
  );
  const areExcused = Object.entries(records).map(([name, record]) => {
    const files = { "known/a/plan.json": serialisePlan(quietPlan([])), "known/a/cause.json": JSON.stringify(record) };
    return [name, open(temporaryFolder(files)).nameOf(crashOf(recordedLog(name))) !== undefined];
  });
  expect(Object.fromEntries(areExcused)).toEqual({ "c-assert": false, "c-free": false });
});

/*
 * The check `member-logs` on the real output of each runtime.
 */
import { expect, test } from "vitest";
import { placeText } from "../../../../scenarios/history/logs/places.ts";
import { exceptions } from "../../../../scenarios/run/checks/exceptions.ts";
import type { NodeEvent } from "../../../../scenarios/run/events.ts";
import { NodeLogs } from "../../../../scenarios/run/logs/node-logs.ts";
import { judgedBy } from "../../run/judged-events.ts";
import { recorded, recordedLog } from "./recorded.ts";

function placesIn(lines: readonly string[], hasDiskFailed = false): string[] {
  const events: NodeEvent[] = [];
  const logs = new NodeLogs((event) => events.push(event));
  for (const line of lines) logs.read("n1", line, { hasDiskFailed, diskErrorAgeMs: 0 });
  logs.close();
  const violations = judgedBy(exceptions, events).checks.flatMap((check) => check.violations);
  return violations.map(({ signature = expect.unreachable() }) => placeText(signature.place));
}

/** The names of recorded logs, and the places of their violations. "" is a violation without a place. */
const expected: readonly (readonly [string, ...string[]])[] = [
  ["asan-free", "twice (kv.c:8)"],
  ["asan-leak", "lose_more (kv.c:10)", "lose (kv.c:9)"],
  ["asan-overflow", "copy_key (kv.c:6)"],
  ["asan-segv", "lookup (kv.c:11)"],
  ["tsan-race", "count (kv.c:7)"],
  ["ubsan-line", "kv.c:7:24"],
  ["ubsan-stack", "count (kv.c:7:24)"],
  ["go-race", "main.count (main.go:4) and main.report (main.go:5)"],
  ["c-assert", "compare (kv.c:12)"],
  ["cpp-assert", "kv::Log::compare (kv.cc:3)"],
  ["c-free cpp-index cpp-range jvm-segv node-string rust-deep", ""],
  ["java-hook", "Kv.main (Kv.java:11)"],
  ["java-logged java-main", "Kv.lookup (Kv.java:4)"],
  ["java-thread", "Kv.compact (Kv.java:5)"],
  ["node-assert", "compare (kv.mjs:4:28)"],
  ["node-logged node-main node-pino node-worker", "lookup (kv.mjs:2:38)"],
  ["node-throw node-worker-fatal", "compact (kv.mjs:3:27)"],
  ["python-asyncio python-atexit python-callback python-child", "kv.compact (kv.py:3)"],
  ["python-low-thread python-socketserver python-thread", "kv.compact (kv.py:3)"],
  ["python-group python-in-handler python-logged python-main", "kv.lookup (kv.py:5)"],
  ["python-segv", "kv.lookup (kv.py:51)"],
  ["rust-backtrace", "kv::compare (kv.rs:2:15)"],
  ["rust-thread", "kv.rs:2:15"],
  ["rust-joined rust-main", "kv.rs:1:61"],
  ["java-handled node-handled python-handled python-translated"],
  ["java-thread-reset node-fetch python-thread-reset rust-thread-reset"],
];
const placesOf = (name: string) => expected.find(([names]) => names.split(" ").includes(name))?.slice(1);

test.for([...recorded.keys()])("%s has its violations, alone and across the end of a batch", (name) => {
  const routine = (count: number): string[] => Array(count).fill("loaded the index");
  for (const before of [0, 1_598, 1_998]) {
    expect(placesIn([...routine(before), ...recordedLog(name), ...routine(500)])).toEqual(placesOf(name));
  }
});

test.for([...recorded.keys()].filter((name) => recordedLog(name).length > 1 && name !== "node-string"))(
  "%s has its violations with a prefix on each line",
  (name) => {
    for (const prefixOf of [() => "[kv] ", (at: number) => `kv-1  | 2026-01-01T00:00:00.${at}Z `]) {
      expect(placesIn(["ready", ...recordedLog(name)].map((line, at) => prefixOf(at) + line))).toEqual(placesOf(name));
    }
  },
);

test("a report hides no other that follows it at once", () => {
  for (const [first, firstLog] of recorded) {
    for (const [second, secondLog] of recorded) {
      const places = new Set([first, second].flatMap(placesOf));
      expect.soft(new Set(placesIn([...firstLog, ...secondLog])), `${first}, ${second}`).toEqual(places);
    }
  }
});

test.for(["python", "java", "rust"])(
  "two threads of %s may report their broken connections at the same time",
  (name) => {
    const log = recordedLog(`${name}-thread-reset`);
    for (const at of log.keys()) expect(placesIn(log.toSpliced(at, 0, ...log)), `at ${at}`).toEqual([]);
    expect(placesIn(log.flatMap((line) => [line, line]))).toEqual([]);
  },
);

test("the line of another thread hides no traceback", () => {
  const log = recordedLog("python-thread");
  for (const at of log.keys()) expect(placesIn(log.toSpliced(at, 0, "INFO: saved"))).toEqual(placesOf("python-thread"));
});

test.for([
  ["python-thread", "RuntimeError: the index is behind", "OSError: [Errno 28] No space left on device", 0],
  ["python-thread", "RuntimeError: the index is behind", "AssertionError: No space left on device", 1],
  ["java-thread", "the index is behind", "java.io.IOException: Input/output error", 0],
  ["java-thread", "the index is behind", "java.io.SyncFailedException: sync failed", 0],
  ["rust-thread", "assertion `left == right` failed", "cannot sync: os error 5", 0],
] as const)("%s with %j replaced by %j has %i violations after a failure of the disk", ([name, from, to, count]) => {
  const log = recordedLog(name).map((line) => line.replace(from, to));
  expect([placesIn(log, true).length, placesIn(log).length]).toEqual([count, 1]);
});

/*
 * The ruling on a suite that calls its database itself, from recorded requests and outputs.
 */
import { describe, expect, test } from "vitest";
import { linesOfExcusedFailures, unjudgedText } from "../../../reports/explain/excused-text.ts";
import { shown } from "../../../reports/explain/screen.ts";
import { sumExcusedFailures } from "../../../scenarios/findings/excused-failures.ts";
import { type ConnectionObserver, Requests } from "../../../scenarios/folder/requests/requests.ts";
import { failedTestsOf } from "../../../scenarios/folder/run/suite-pass.ts";
import { brokenAmong } from "../../../scenarios/folder/suite/evidence.ts";
import { withoutRetries } from "../../../scenarios/folder/suite/retries.ts";

/** Each word is REQUEST=ANSWER. The answers "reset" and "timeout" end the connection. */
function logOf(words: string) {
  const requests = new Requests();
  let nowMs = 0;
  let connection: ConnectionObserver | undefined;
  for (const [request = "", answer = ""] of words.split(" ").map((it) => it.split("="))) {
    connection ??= requests.follow("db:1", () => nowMs);
    if (request !== "") connection.sent(request);
    nowMs += answer === "timeout" ? 3_000 : 1;
    if (answer === "reset") connection.ended(true);
    else if (answer === "timeout") connection.closed(false);
    else connection.received(answer);
    if (["reset", "timeout"].includes(answer)) connection = undefined;
  }
  return requests.log;
}

/** "#" is an id, which differs in each pass. */
function keepsExcuse(usual: string, got: string): boolean {
  const passOf = (words: string, id: string) => logOf(words.replaceAll("#", id));
  const [first, second, requests] = [passOf(usual, "7"), passOf(usual, "8"), passOf(got, "9")];
  return brokenAmong(withoutRetries(requests, brokenAmong(requests, first), { first, second }), first).length > 0;
}

describe("a failed request", () => {
  test.each([
    ["at once", "incr=1 get=1", "incr=reset incr=2"],
    ["after a refused connection", "incr=1 get=1", "incr=reset =reset incr=2"],
    ["after a handshake", "hello=# add=ok get=#,5 del=1", "hello=# add=reset hello=# add=ok get=#,10"],
    [
      "with its transaction",
      "hello=# del=1 begin=ok add=ok commit=ok get=5",
      "hello=# del=1 begin=ok add=ok commit=reset hello=# begin=ok add=ok commit=ok get=10",
    ],
    ["with the usual answers", "set=ok get=1", "set=ok get=reset get=1"],
  ])("excuses nothing if it was repeated %s", (_, usual, got) => expect(keepsExcuse(usual, got)).toBe(false));

  test.each([
    ["it has timed out", "incr=1 get=1", "incr=timeout incr=2"],
    ["the next test has the same request", "incr=1 get=1 incr=2", "incr=reset incr=2"],
    ["the next test connects", "one=1 two=2", "=reset two=2"],
    ["the next test repeats its handshake", "hello=# use=ok one=1 two=2", "hello=reset hello=# use=ok two=2"],
    ["the next test prepares its statement", "del=1 parse=ok one=1 two=2", "del=1 parse=reset parse=ok two=2"],
    ["a clean-up repeats it", "set=ok del=1 keys=none", "set=ok del=reset keys=some del=0"],
    ["another one was not repeated", "incr=1 get=1", "incr=reset incr=2 get=reset"],
  ])("keeps its excuse if %s", (_, usual, got) => expect(keepsExcuse(usual, got)).toBe(true));
});

test.each([
  [
    "pytest",
    "___ test_a ___\nE   OSError: reset\n\n    except OSError:\n>   assert a == 200\nE   assert 404 == 200\nE    +  where\n--- Captured log call ---\nOSError\n1 failed",
    "assert 404 == 200 + where",
  ],
  [
    "Jest",
    "  ● adds\n\n    expect(received).toBe(expected)\n\n    Expected: 200\n    Received: 503\n\n      3 | code\nTests: 1 failed",
    "expect(received).toBe(expected) Expected: 200 Received: 503",
  ],
  [
    "Jest with a plain error",
    "  ● adds\n\n    connect ECONNREFUSED\n\n      at x (a.js:1:1)\nTests: 1 failed",
    "connect ECONNREFUSED",
  ],
  [
    "Testify",
    "--- FAIL: TestA (0s)\n    a_test.go:9: \n   \tError Trace:\ta_test.go:9\n   \tError:  \tReceived unexpected error:\n   \t  \tEOF\n   \tTest: \tTestA\nFAIL",
    "Received unexpected error: EOF",
  ],
  [
    "node --test",
    "    not ok 1 - adds\n      error: |-\n        Not equal:\n\n        503 !== 200\n      code: 'X'\n      name: 'AssertionError'\nnot ok 1 - group\n  error: '1 subtest failed'\n1..1",
    "AssertionError: Not equal: 503 !== 200",
  ],
  [
    "unittest",
    'ERROR: test_a (t.T.test_a)\n------\nTraceback (most recent call last):\n  File "t.py", line 1, in test_a\n    get()\nConnectionError: refused\n\n------\nRan 1 test\nFAILED (errors=1)',
    "ConnectionError: refused",
  ],
])("the error of a test of %s is its whole message, without code and logs", (_, output, error) => {
  const ending = { type: "failed", status: { type: "code", code: 1 }, isReported: false } as const;
  const command = { name: "tests", ending, startedMs: 0, atMs: 1, lines: output.split("\n") };
  expect(failedTestsOf(command, "tests", 1).map((it) => it.error)).toEqual([error]);
});

test("a result shows five distinct excused failures, with assertions first, and says that they were not judged", () => {
  const errors = ["reset 10.0.0.1:4001", "reset 10.0.0.1:4002", "EOF", "late", "closed", "assert 503", "assert 404"];
  const usual = { test: "a", by: "", isUnjudged: true, runs: 1 };
  const all = errors.map((error) => ({ ...usual, error, isAssertion: error.startsWith("assert") }));
  const kept = { ...usual, error: "assert 503", isAssertion: true, replay: "faultline replay x" };
  const excusedFailures = sumExcusedFailures([kept, ...all]);
  expect(shown(linesOfExcusedFailures({ excusedFailures }))).toEqual([
    "excused  in 1 run, a: assert 404",
    "excused  in 2 runs, a: assert 503",
    "  repeat   faultline replay x",
    "excused  in 1 run, a: EOF",
    "excused  in 1 run, a: closed",
    "excused  in 1 run, a: late",
    "excused  1 more, which --verbose and the report list",
  ]);
  expect(unjudgedText({ excusedFailures })).toMatch(/6 excused failures were not judged.*--allow-error/);
});

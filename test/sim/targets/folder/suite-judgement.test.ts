/*
 * The ruling on a suite that calls its database itself, from recorded requests and outputs.
 */

import { describe, expect, test } from "vitest";
import { linesOfExcusedFailures } from "../../../../reports/explain/excused-text.ts";
import { shown } from "../../../../reports/explain/screen.ts";
import type { PlannedCommands } from "../../../../scenarios/plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../../scenarios/plan/plan.ts";
import { type ConnectionObserver, Requests } from "../../../../scenarios/targets/folder/requests/requests.ts";
import { failedTestsOf, type SuitePass } from "../../../../scenarios/targets/folder/run/suite-pass.ts";
import { goMessagesIn } from "../../../../scenarios/targets/folder/run/test-errors.ts";
import { withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import type { FolderSettings } from "../../../../scenarios/targets/folder/settings.ts";
import { excusedFailureOf } from "../../../../scenarios/targets/folder/suite/errors.ts";
import { brokenAmong } from "../../../../scenarios/targets/folder/suite/evidence.ts";
import { interruptions, lateExcuses } from "../../../../scenarios/targets/folder/suite/excuses.ts";
import { judgeSuite } from "../../../../scenarios/targets/folder/suite/judgement.ts";
import { withoutRetries } from "../../../../scenarios/targets/folder/suite/retries.ts";
import { sumExcusedFailures } from "../../../../scenarios/verdict/excused-failures.ts";
import { planAt } from "../../../kit/plan-at.ts";

/**
 * Each word is REQUEST=ANSWER. The answers "reset" and "timeout" end the connection. A path is a request of HTTP.
 * A fault holds back each request that times out.
 */
function logOf(words: string) {
  const requests = new Requests();
  let nowMs = 0;
  let connection: ConnectionObserver | undefined;
  for (const [request = "", answer = ""] of words.split(" ").map((it) => it.split("="))) {
    connection ??= requests.follow("db:1", () => nowMs);
    if (request !== "") connection.sent(request.replace(/^\/.*/, "GET $& HTTP/1.1"));
    if (answer === "timeout") connection.held();
    nowMs += answer === "timeout" ? 3_000 : 1;
    if (answer === "reset") connection.ended(true);
    else if (answer === "timeout") connection.closed(false);
    else connection.received(request.startsWith("/") ? `HTTP/1.1 ${answer}\r\n\r\n` : answer);
    if (["reset", "timeout"].includes(answer)) connection = undefined;
  }
  return requests.log;
}

/** "#" is an id, which differs in each pass. */
function keepsExcuse(usual: string, got: string): boolean {
  const withId = (words: string, id: string) => logOf(words.replaceAll("#", id));
  const [first, second, requests] = [withId(usual, "7"), withId(usual, "8"), withId(got, "9")];
  const rest = withoutRetries(requests, brokenAmong(requests, first), { first, second, mayAddRequests: true });
  return brokenAmong(rest, first).length > 0;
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
    ["after a ping", "incr=1", "incr=reset ping=pong incr=2"],
    [
      "after a ping that the next test sends too",
      "incr=1 ping=pong two=2",
      "incr=reset ping=pong incr=2 ping=pong two=2",
    ],
    ["after a read", "add=ok get=5", "add=reset get=5 add=ok get=10"],
    [
      "with its transaction, on a connection that was checked",
      "hello=# begin=ok add=ok commit=ok get=5",
      "hello=# begin=ok add=ok commit=reset ping=pong hello=# version=1 begin=ok add=ok commit=ok get=10",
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
    [
      "a clean-up repeats it before the next test",
      "del=1 keys=none two=2 keys=none",
      "del=reset keys=some del=0 two=2 keys=none",
    ],
    ["the test prints its state, and gets the usual answer", "set=ok get=v", "set=ok get=reset size=1 get=v"],
    ["the ping before its repetition has timed out", "incr=1", "incr=reset ping=timeout incr=2"],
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
  [
    "Mocha",
    "  1 failing\n\n  1) pool\n       after a ConnectionError\n         counts:\n\n      Uncaught AssertionError: expected 2 to be 3\n      at x (a.js:1:1)",
    "AssertionError: expected 2 to be 3",
  ],
  ["a Makefile", "./tests\ngot 0, want 5\nmake: *** [Makefile:2: test] Error 1", "got 0, want 5"],
  [
    "Bats",
    "not ok 1 adds\n# (in test file a.bats, line 2)\n#   `add 5' failed\n# Connection refused\nok 2 other\n# note",
    "Connection refused",
  ],
  ["TAP", "not ok 1 adds\n  ---\n  message: refused\n  ...\n# next title\n1..1", "message: refused"],
])("the error of a test of %s is its whole message, without code and logs", (_, output, error) => {
  expect(failedIn(output).map((it) => it.error)).toEqual([error]);
});

test.each([
  [
    "add_test.go:12",
    "--- FAIL: TestA (0s)\n    add_test.go:12: \n   \tError Trace:\t/a/add_test.go:12\n   \tError:  \tShould be true\nFAIL",
  ],
  ["a_test.go:7", "--- FAIL: TestA (0s)\n    a_test.go:7: got 1\n    a_test.go:9: got 2\nFAIL"],
  [
    "test_a.py:4",
    "___ test_a ___\napp.py:9: OSError\n>   assert a\nE   assert False\n\ntests/test_a.py:4: AssertionError\n1 failed",
  ],
  [
    "test_a.py:2",
    "___ test_a ___\n>   check()\n\ntests/test_a.py:7: \n>   assert a\nE   assert False\n\ntests/test_a.py:2: AssertionError\n--- Captured stderr call ---\ntests/test_a.py:9: UserWarning: old\n1 failed",
  ],
  [
    "test_b.py:2",
    'ERROR: test_a (t.T.test_a)\nTraceback (most recent call last):\n  File "/a/test_b.py", line 7, in test_a\n    check()\n  File "/a/test_b.py", line 2, in check\n    f()\n  File "/a/latest.py", line 5, in f\n    g()\nKeyError: no\nFAILED (errors=1)',
  ],
  [
    "t.py:3",
    'FAIL: test_a (t.T.test_a)\nTraceback (most recent call last):\n  File "/a/t.py", line 3, in test_a\n    f()\nAssertionError: no\nFAILED (failures=1)',
  ],
  [
    "a.test.js:8",
    "  ● adds\n\n    expect(x) at db.io:80\n      at f (node_modules/x/test.js:1:1)\n      at g (/a/a.test.js:8:3)\nTests: 1 failed",
  ],
  ["a.test.ts:5", " FAIL  a.test.ts > adds\nAssertionError: no\n ❯ a.test.ts:5:9\n Tests  1 failed"],
  [
    "a.mjs:6",
    "not ok 1 - adds\n  ---\n  location: '/a/a.mjs:2:1'\n  error: 'no'\n  stack: |-\n    f (file:///a/a.mjs:6:3)\n  ...\n1..1",
  ],
  ["a.bats:2", "not ok 1 adds\n# (in test file a.bats, line 2)\n#   `add 5' failed\n1..1"],
  [
    "lib.rs:4",
    "---- adds stdout ----\nthread 'adds' panicked at src/lib.rs:4:5:\nassertion failed: ok\ntest result: FAILED",
  ],
  [undefined, "got 0, want 5"],
])("an excused assertion has the location %s and its broken request", (location, output) => {
  const [failure] = failedIn(output).map((it) =>
    excusedFailureOf({ ...it, violation: { rule: "", text: "", calls: [], watches: [] } }, "", logOf("get=reset")[0]),
  );
  expect([failure?.location, failure?.fault]).toEqual([location, "when get got a connection error"]);
});

test("equal assertions in two lines of a test are listed apart, each with its fault", () => {
  const usual = { test: "TestAdd", error: "Should be true", isAssertion: true, by: "", runs: 1 };
  const all = ["a.go:1", "a.go:2", "a.go:2"].map((location) => ({ ...usual, location, fault: "after a kill" }));
  expect(shown(linesOfExcusedFailures({ excusedFailures: sumExcusedFailures(all) }))).toEqual([
    "excused  in 1 run, TestAdd at a.go:1: Should be true; after a kill",
    "excused  in 2 runs, TestAdd at a.go:2: Should be true; for example after a kill",
  ]);
});

test("a finding quotes a name that is a sentence, and has the values that follow a colon", () => {
  const error = "  error: |-\n    Expected values to be strictly equal:\n    \n    '7' !== '6'\n    \n";
  expect(failedIn(`not ok 1 - stores a number\n  ---\n${error}  code: 'ERR_ASSERTION'\n  ...\n1..1`)).toMatchObject([
    { text: `the test "stores a number" fails: Expected values to be strictly equal: '7' !== '6'` },
  ]);
});

function failedIn(output: string) {
  const ending = { type: "failed", status: { type: "code", code: 1 }, isReported: false } as const;
  return failedTestsOf({ name: "tests", ending, startedMs: 0, atMs: 1, lines: output.split("\n") }, "tests", 1);
}

const lostReply = planAt(new URL("../../linux/released/plans/6/suite-lost-reply.json", import.meta.url));
const kill = withCommands(lostReply, { pointFaults: [{ by: "kill", node: "db", during: "drivers", point: 1 }] });

/** It has passed if its output is empty. */
function passOf(requests: string, output = "", phase: SuitePass["phase"] = "drivers"): SuitePass {
  const failedTests = (output ? failedIn(output) : []).map((it) => ({
    ...it,
    violation: { rule: "command-failed", text: it.text, calls: [], watches: [] },
  }));
  const pass = { phase, name: "tests", toMs: 5, isStopped: false, output: "" };
  return { ...pass, requests: logOf(requests), failedTests, failure: failedTests[0]?.violation };
}

type Patterns = Pick<FolderSettings, "allowError" | "excuseError">;

/** Each control run with the faults has the same passes. */
function judged(
  passes: readonly SuitePass[],
  withoutFaults: (hold: PlannedCommands["hold"]) => readonly SuitePass[],
  { plan = lostReply, ...patterns }: Patterns & { readonly plan?: Plan },
) {
  const course = {
    fromMs: 0,
    toMs: 5,
    faultMs: 0,
    clients: [],
    allowError: patterns.allowError || undefined,
    excuseError: patterns.excuseError,
  };
  const judge = judgeSuite(plan, course, passes);
  let step = judge.next();
  while (!step.done) {
    const { pointFaults, hold } = commandsIn(step.value);
    step = judge.next(pointFaults.length > 0 ? passes : withoutFaults(hold));
  }
  return step.value;
}

/** The suite passes in each control run without faults. */
function rulingOf(
  output: string,
  {
    usual = "get=5",
    got = "get=reset",
    log = "",
    ...run
  }: Parameters<typeof judged>[2] & { usual?: string; got?: string; log?: string },
) {
  const logSources = goMessagesIn([log]).map(({ source }) => source);
  return judged([passOf(got, output)], () => [{ ...passOf(usual), logSources }], run);
}

test("a wrong answer after a lost reply may come from a retry between two services", () => {
  const remedyAfter = (plan: Plan) => rulingOf("assert 7 == 6", { got: "get=7", plan }).violation?.remedy;
  expect(remedyAfter(lostReply)).toMatch(/idempotent\. Otherwise .*status of 500/);
  expect(remedyAfter(kill)).toMatch(/status of 500 or more\. The service db/);
});

describe("a test that fails if five seconds pass between its write and its read", () => {
  const usual = "hello=ok set=ok ttl=60 del=1";
  const outputOf = (error: string) => `not ok 1 expires\n  ---\n  error: ${error}\n  ...\n1..1`;
  const excusesOf = (got: string, error = "want 60, got 54") => {
    const control = ({ afterRequests, forMs = 0 }: PlannedCommands["hold"] = {}) => [
      passOf(usual, afterRequests === 2 && forMs >= 5_000 ? outputOf("want 60, got 53") : ""),
    ];
    const { violation, excuses } = judged([passOf(got, outputOf(error))], control, { allowError: "timeout" });
    return violation ? [] : excuses;
  };
  const retried = "hello=ok set=ok ttl=timeout hello=timeout hello=ok ttl=54";

  test.each([
    ["all attempts of the read together", `${retried} del=1`],
    ["a read after failed connections", "hello=ok set=ok =timeout =timeout =timeout hello=ok ttl=54 del=1"],
    ["a read before an error", `${retried} del=reset`],
    ["a read before a longer delay", `${retried} del=timeout del=timeout del=timeout del=1`],
  ])("is excused by the delay of %s", (_, got) => expect(excusesOf(got)).toEqual([interruptions.late]));

  test.each([
    ["the delay is too short", "hello=ok set=ok ttl=timeout hello=ok ttl=57 del=1"],
    ["the read has never succeeded", "hello=ok set=ok ttl=timeout hello=timeout hello=timeout hello=ok del=1"],
    ["the read has never had a connection", "hello=ok set=ok =timeout =timeout =timeout hello=ok del=1"],
    ["the delay gives another error", `${retried} del=1`, "the key is missing"],
  ])("is a finding if %s", (_, got, error?: string) => expect(excusesOf(got, error)).toEqual([]));
});

test.each([
  ["timeout", [lateExcuses.leftovers]],
  ["reset", []],
])("after the recovery, a request with a %s explains the leftovers of the next request: %j", (end, excuses) => {
  const usual = "evalsha=unknown eval=ok del=1";
  const second = (isLocked: boolean) => passOf("evalsha=no", isLocked ? "not obtained" : "", "recovery");
  const passes = [passOf(`evalsha=${end} ${usual}`), second(true)];
  const control = ({ afterRequests }: PlannedCommands["hold"] = {}) => [passOf(usual), second(afterRequests === 2)];
  expect(judged(passes, control, {}).excuses).toEqual(excuses);
});

function verdictOf(...given: Parameters<typeof rulingOf>): string {
  const { violation, doubts } = rulingOf(...given);
  return violation ? "violated" : doubts.length > 0 ? "unknown" : "holds";
}

test.each([
  ["/a=reset", "got 0, want 5", "unknown"],
  ["/a=503", "curl: (22) returned error: 404", "unknown"],
  ["/a=503", "KeyError: 'name'", "unknown"],
  ["/a=503", "the index has answered 503\nassert 404 == 200", "unknown"],
  ["/a=503", "curl: (22) returned error: 503\nFAIL: the stock is empty", "holds"],
  ["/a=503", "assert 503 == 200", "holds"],
  ["/a=reset", "read: connection reset by peer", "holds"],
  ["/a=reset", "wget: error getting response", "holds"],
  ["/a=reset", "error getting response: no such order", "unknown"],
  ["get=reset", "ConnectionError: Connection reset by peer", "holds"],
  ["get=reset", "connection reset by peer\ngot 0, want 5", "unknown"],
  ["get=reset", "assert 404 == 200", "unknown"],
])("after the request %s, the failure %j gives %s", (got, error, verdict) => {
  expect(verdictOf(error, { usual: got.replace(/=.*/, "=200"), got })).toBe(verdict);
});

function patternFor(...given: Parameters<typeof rulingOf>): string {
  const reason = rulingOf(...given).doubts[0]?.reason ?? "";
  return /--excuse-error '([^']*)'/.exec(reason)?.[1] ?? expect.unreachable(reason);
}

test("the pattern in a doubt excuses that error with other ids, and no other status", () => {
  const excuseError = patternFor("assert get(user81f3) + 503 == 200", {});
  const verdicts = [503, 404].map((status) => verdictOf(`assert get(user77aa) + ${status} == 200`, { excuseError }));
  expect(verdicts).toEqual(["holds", "unknown"]);
});

test.each([
  "lib.StoreError: the store sent no reply",
  "StoreError: can't read [a|b], 💥 \\ $x",
  "StoreError: 存储没有回答",
])("the line of the doubt about %j settles it, and changes the ruling on no other error", (error) => {
  const excuseError = patternFor(error, {});
  const others = ["ConnectionResetError: Connection reset by peer", "StoreError: another reason"];
  expect([error, ...others].map((it) => verdictOf(it, { excuseError }))).toEqual(["holds", "holds", "unknown"]);
  const strict = { excuseError, allowError: "ConnectionReset" };
  expect([error, ...others].map((it) => verdictOf(it, strict))).toEqual(["holds", "holds", "violated"]);
  expect(verdictOf(error, { excuseError, got: "get=7" })).toBe("violated");
});

test("the line of a doubt about an answer inside TLS settles it", () => {
  const hidden = { usual: "\x16\x03a=\x16\x03b \x17\x03c=\x17\x03d", got: "\x16\x03a=\x16\x03b \x17\x03c=\x17\x03e" };
  const excuseError = patternFor("assert 503 == 200", hidden);
  const verdicts = [503, 404].map((status) => verdictOf(`assert ${status} == 200`, { ...hidden, excuseError }));
  expect(verdicts).toEqual(["holds", "unknown"]);
});

test.each([
  ["a lost reply", {}, expect.stringMatching(/idempotent/)],
  ["a restart", { plan: kill }, undefined],
  [
    "a restart with allowed errors",
    { plan: kill, allowError: "503" },
    expect.stringMatching(/^the restart.*lost data/),
  ],
])("a wrong answer to a retry after %s gets its own ruling", (_, run, remedy) => {
  const requests = { usual: "/put=201 /get=200", got: "/put=201 /get=503 /get=404" };
  expect(rulingOf("assert 404 == 200", { ...requests, ...run }).violation?.remedy).toEqual(remedy);
});

describe.each([
  ["a dump of its state", "set=ok del=1", "set=ok del=reset size=0 del=0"],
  ["its clean-up", "set=ok del=1", "set=ok del=reset del=0"],
  ["a read for its log", "set=ok get=v", "set=ok get=reset get=v"],
])("a test that repeats a failed request in %s", (_, usual, got) => {
  test.each([
    ["ConnectionError: redis is unreachable", "ConnectionError"],
    ["ConnectionError: 0 bytes were read", ""],
    ["the store is unavailable", "unavailable"],
  ])("keeps its excuse with the error %j and the allowed errors %j", (error, allowError) => {
    const { violation, excuses } = rulingOf(error, { usual, got, allowError });
    expect([violation, excuses]).toEqual([undefined, [interruptions.broken]]);
  });

  test.each([
    ["assert 503 == 200", "", "unknown"],
    ["assert False", "", "unknown"],
    ["assert False", "ConnectionError", "violated"],
  ])("has with the error %j and the allowed errors %j the verdict %s", (error, allowError, verdict) => {
    expect(verdictOf(error, { usual, got, allowError })).toBe(verdict);
  });
});

test.each([
  ["ConnectionError: redis is unreachable", "set=ok del=1", "set=ok del=reset size=0 del=0"],
  ["Connection is closed.", "set=ok del=1", "set=ok del=reset size=0 del=0"],
  ["driver: bad connection", "set=ok del=1", "set=ok del=reset size=0 del=0"],
  ["assert 503 == 200", "/a=200", "/a=503 /state=200 /a=404"],
])("the error %j keeps its excuse if the test has added a request before its repetition", (error, usual, got) => {
  expect(rulingOf(error, { usual, got }).violation).toBeUndefined();
});

test.each([
  ["Error: Connection reset by peer expected 2 to equal 1", ""],
  ["--- FAIL: TestA (0s)\n  a.go:9: retrying: connection reset\n  a.go:12: got 2, want 1\nFAIL", ""],
  ["--- FAIL: TestA (0s)\n  a.go:9: retrying: connection reset\n  a.go:12: got 2, want 1\nFAIL", "connection reset"],
])(
  "a plain retry is a finding although the output %j logs its error, with the allowed errors %j",
  (error, allowError) => {
    const { violation } = rulingOf(error, { usual: "incr=1", got: "incr=reset incr=2", allowError });
    expect(violation?.text).toMatch(/repeated with success/);
  },
);

describe("a test of Go", () => {
  const [log, honest, wrong] = ["  a.go:1: starting", "  a.go:2: dial tcp", "  a.go:3: got 0, want 5"] as const;
  const remedyOf = (lines: readonly string[]) =>
    rulingOf(["--- FAIL: TestA (0s)", ...lines, "FAIL"].join("\n"), { allowError: "dial", log }).violation?.remedy;

  test.each([
    [[honest, "  a.go:4: cleaning up"]],
    [[log, honest]],
    [[log, "  --- FAIL: TestA/one (0s)", honest]],
    [[honest, "panic: nil map [recovered]"]],
  ])("is allowed by its first error in %j", (lines) => expect(remedyOf(lines)).toBeUndefined());

  test.each([
    [[wrong, honest], "got 0, want 5"],
    [["  a.go:4: unknown log", honest], "with -v"],
    [[honest, "--- FAIL: TestB (0s)"], "no message"],
    [[honest, "--- FAIL: TestB (0s)", "panic: nil map [recovered]"], "panic: nil map"],
    [[honest, "panic: nil map"], "panic: nil map"],
  ])("is a finding in %j", (lines, words) => expect(remedyOf(lines)).toContain(words));
});

test("a result shows five distinct excused failures, with assertions first", () => {
  const errors = ["reset 10.0.0.1:4001", "reset 10.0.0.1:4002", "EOF", "late", "closed", "assert 503", "assert 404"];
  const usual = { test: "a", by: "", runs: 1 };
  const all = errors.map((error) => ({ ...usual, error, isAssertion: error.startsWith("assert") }));
  const kept = { ...usual, error: "assert 503", isAssertion: true, replay: "faultline replay x" };
  const excusedFailures = sumExcusedFailures([kept, ...all]);
  expect(shown(linesOfExcusedFailures({ excusedFailures }))).toEqual([
    "excused  in 1 run, a: assert 404",
    "excused  in 2 runs, a: assert 503",
    "repeat   faultline replay x",
    "excused  in 1 run, a: EOF",
    "excused  in 1 run, a: closed",
    "excused  in 1 run, a: late",
    "excused  1 more, which --verbose and the report list",
  ]);
});

/*
 * What the output of a Go process tells about its tests and its failure, in both worlds.
 */
import { expect, test } from "vitest";
import { Recorder } from "../../../../scenarios/run/session/recorder.ts";
import { CommandOutput, type Mishap } from "../../../../scenarios/targets/client/command-output.ts";

function outputOf(text: string) {
  const output = new CommandOutput({ recorder: new Recorder({ plan: { clients: [], watches: [] } }), nowMs: () => 0 });
  for (const line of text.split("\n")) output.record("a", "output", line);
  const failure = (more?: Partial<Mishap>) => output.failureOf("a", { subject: "a", what: "ended", ...more });
  return { failure, outcomes: () => output.tests.map(({ name, outcome }) => `${name} ${outcome}`) };
}

const verbose = `=== RUN   TestA
=== PAUSE TestA
=== RUN   TestB
    b_test.go:3: no database
--- SKIP: TestB (0.00s)
=== CONT  TestA
=== RUN   TestA/one
    a_test.go:7: a remark
    a_test.go:9: 
        	Error Trace:	/src/a_test.go:9
        	Error:      	Not equal
--- FAIL: TestA (0.10s)
    --- FAIL: TestA/one (0.10s)
=== RUN   TestC
--- PASS: TestC (0.00s)
FAIL`;
const json = verbose.replace(/.+/g, (line) => JSON.stringify({ Action: "output", Output: `${line}\n` }));

test.each([
  ["-v", verbose],
  ["-json", json],
])("the output of %s gives each result, and the last message of the failed subtest", (_flag, text) => {
  const { failure, outcomes } = outputOf(text);
  expect(failure().message).toMatch(/^TestA\/one failed in a: a_test.go:9: Error: Not equal\n/);
  expect(outcomes()).toEqual(["TestA failed", "TestB skipped", "TestA/one failed", "TestC passed"]);
});

const stacks = `goroutine 1 [chan receive]:
testing.(*T).Run(0x1, {0x2, 0x3})
	/usr/local/go/src/testing/testing.go:1 +0x1
main.main()
	_testmain.go:1 +0x1

goroutine 8 [select]:
google.golang.org/grpc.(*Conn).loop(0x1)
	/go/pkg/mod/google.golang.org/grpc@v1.70.0/conn.go:5 +0x1

goroutine 7 gp=0x1 m=nil [sleep, 2 minutes]:
time.Sleep(0x1)
	/usr/local/go/src/runtime/time.go:1 +0x1
app/store.TestSlow.func1(0x1)
	/src/store/x_test.go:12 +0x1
testing.tRunner(0x1, 0x2)
	/usr/local/go/src/testing/testing.go:1 +0x1`;

test("a timeout fails the test that runs, and shows only the user's stacks", () => {
  const { failure, outcomes } = outputOf(`panic: test timed out after 1s\n\n${stacks}`);
  expect(failure().message.split("\n")).toEqual([
    "TestSlow failed in a: panic: test timed out after 1s, in store.TestSlow.func1 (x_test.go:12)",
    "  | goroutine [sleep]",
    "  |     time.Sleep (time.go:1)",
    "  |     store.TestSlow.func1 (x_test.go:12)",
  ]);
  expect(outcomes()).toEqual(["TestSlow failed"]);
});

test("a process that hangs gets the place at which it waits", () => {
  const { message } = outputOf("").failure({ what: "hangs", remedy: "wait", stacks: stacks.split("\n") });
  expect(message).toMatch(/^TestSlow of a hangs, in store.TestSlow.func1 \(x_test.go:12\); wait\n/);
});

test("a panic from which the program has recovered explains no later exit", () => {
  const { message } = outputOf(`panic: once\n\n${stacks}${"\nserving".repeat(30)}`).failure();
  expect(message).toMatch(/^a ended\n {2}\| serving/);
});

test("failures of one test have the same signature only if their messages differ in nothing but numbers", () => {
  const kindOf = (message: string): string =>
    outputOf(`--- FAIL: TestStock (0.10s)\n    shop_test.go:36: ${message}\nFAIL`).failure().kind;
  expect(["stock is 7 after 2s", "stock is -12 after 1.5s", "set-up: deadline exceeded"].map(kindOf)).toEqual([
    "TestStock failed: stock is N after N",
    "TestStock failed: stock is N after N",
    "TestStock failed: set-up: deadline exceeded",
  ]);
});

/*
 * What a Go package lacks in virtual time, decided without Go: flags, tests and files.
 */

import { expect, test } from "vitest";
import { GoOutput } from "../../../scenarios/targets/client/go/go-output.ts";
import { GoTests } from "../../../scenarios/targets/client/go/go-tests.ts";
import { goFlagsOf } from "../../../sim/go/compile/go/go-flags.ts";
import type { Listed } from "../../../sim/go/compile/go/listed-packages.ts";
import { sortTestArguments } from "../../../sim/go/compile/go/test-flags.ts";
import type { ModuleCopy } from "../../../sim/go/compile/module-copy.ts";
import { OwnFiles } from "../../../sim/go/compile/own-files.ts";

test("tags and the linker's flags are passed on, and each flag that changes something else is named", () => {
  const { tags, linker, dropped } = goFlagsOf("-mod=mod -tags=a,b '-ldflags=-X main.version=1' -race --run=One");
  expect({ tags, linker }).toEqual({ tags: ["-tags=a,b,enable_antithesis_sdk"], linker: "-X main.version=1" });
  expect(dropped).toMatchObject([
    { name: "-race" },
    { name: "--run=One", reason: expect.stringMatching(/after the package/) },
  ]);
});

test("the flags of go test go to the compiler or to the binary, and the words after -args stay", () => {
  expect(sortTestArguments("-tags a -run -race --count=2 -own 1 -cover -args -v".split(" "))).toMatchObject({
    build: ["-tags=a", "-cover"],
    forBinary: ["-test.run", "-race", "-test.count=2", "-own", "1", "-v"],
    refused: ["-cover"],
  });
});

test("each flag of go test reaches the binary under its own name, or is refused", () => {
  expect(sortTestArguments("-outputdir out -artifacts -fuzzminimizetime 1s -exec sudo".split(" "))).toMatchObject({
    forBinary: ["-test.outputdir", "out", "-test.artifacts", "-test.fuzzminimizetime", "1s"],
    refused: ["-exec"],
  });
});

test.each([
  ["a benchmark fails in its first round", "--- FAIL: BenchmarkA\n    a_test.go:3: wrong\nFAIL", "BenchmarkA", true],
  ["it fails later", "BenchmarkA/b-2 \t--- FAIL: BenchmarkA/b-2\n    a_test.go:3: wrong\nFAIL", "BenchmarkA/b", true],
  ["another package passes", "--- FAIL: TestA (0.00s)\n    a_test.go:3: wrong\nFAIL\nok  \ta\nPASS", "TestA", true],
  ["a test only prints a failure", "--- FAIL: TestA (0.00s)\n    a_test.go:3: wrong\nFAIL\nPASS", "TestA", false],
])("the output shows the result if %s", (_name, output, name, hasFailed) => {
  const tests = new GoTests();
  for (const line of output.split("\n")) tests.read(line);
  expect(tests.results).toEqual([{ name, outcome: "failed", output: "a_test.go:3: wrong" }]);
  expect(tests.hasPrintedFailure).toBe(hasFailed);
});

test("a panic is found behind the name of a benchmark", () => {
  const stack =
    "goroutine 2 [running]:\na.test/a.BenchmarkA(0x1)\n\t/a_test.go:3 +0x2\ntesting.(*B).runN(0x1)\n\t/benchmark.go:9";
  const output = new GoOutput();
  for (const line of `BenchmarkA-2   \tpanic: wrong\n\n${stack}`.split("\n")) output.read(line);
  expect(output.explainExit()).toMatchObject({
    tests: ["BenchmarkA"],
    message: expect.stringMatching(/^panic: wrong, in /),
  });
});

test.each([
  ["one passes and one skips", "A began, B began, B skipped", ["B"]],
  ["all skip", "A began, A skipped", ["A", ". required"]],
  ["all subtests skip", "A began, A/1 began, A/1 skipped, A hadSubtests", ["A/1"]],
  ["no subtest matches", "A began, A hadSubtests", [". required"]],
])("the tests that are listed if %s", (_name, events, listed) => {
  const tally = new GoTests();
  for (const [name = "", event] of events.split(", ").map((each) => each.split(" ")))
    tally.note(name, event as "began");
  expect(tally.untestedOf(".").map(({ name, isRequired }) => (isRequired ? `${name} required` : name))).toEqual(listed);
});

function ownFiles(onLinux: Partial<Listed>, onWasm: Partial<Listed>): Promise<OwnFiles> {
  const folder = process.cwd();
  const listed = { ImportPath: "a.test/lib", Name: "lib", Dir: folder, Module: { Path: "a.test/lib", Main: true } };
  const list: ModuleCopy["list"] = async ([flag]) => [{ ...listed, ...(flag === "-deps" ? onLinux : onWasm) }];
  return OwnFiles.of({ written: ".", folder, isTest: true }, { list } as ModuleCopy, {
    except: new Set(),
    isServer: false,
  });
}

test("a package gives up only the test file that does not compile, and then its other files of Linux", async () => {
  const own = await ownFiles(
    { GoFiles: ["a_linux.go"], TestGoFiles: ["a_test.go", "b_linux_test.go", "c_linux_test.go"] },
    { GoFiles: ["a_other.go"], TestGoFiles: ["a_test.go"] },
  );
  const leftOutAfter = (output: string) => own.retreat(output, []) && own.leftOut.map(({ name }) => name);
  expect(own.leftOut).toEqual([]);
  expect(leftOutAfter("./b_linux_test.go:3:1: undefined: syscall.EpollWait")).toEqual(["b_linux_test.go"]);
  expect(leftOutAfter("./a_linux.go:3:1: undefined: syscall.EpollWait")).toEqual(["b_linux_test.go", "a_linux.go"]);
  expect(leftOutAfter("another error")).toEqual(["b_linux_test.go", "c_linux_test.go", "a_linux.go"]);
  expect(own.retreat("another error", [])).toBe(false);
});

test("files with cgo or assembly are named from the start", async () => {
  const own = await ownFiles({ CgoFiles: ["c.go"], SFiles: ["sum_amd64.s"] }, { GoFiles: ["pure.go"] });
  expect(own.leftOut).toMatchObject([{ name: "c.go", isRequired: true }, { name: "sum_amd64.s" }]);
});

/*
 * Which words of `faultline run` are Go packages. A test binary ignores its arguments, so no package may become one.
 */
import { expect, onTestFinished, test } from "vitest";
import { patternsIn, whyNoGoCommand } from "../../../sim/go/compile/sources/go-package.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

function enterModule(): void {
  const before = process.cwd();
  process.chdir(
    temporaryFolder({
      "go.mod": "module a.test/m\n",
      "a/x_test.go": "package a\n",
      "b/x_test.go": "package b\n",
      "cmd/main.go": "package main\n",
    }),
  );
  onTestFinished(() => process.chdir(before));
}

test.each([
  ["./a ./b -v", "./a ./b"],
  ["./a a.test/m/b", "./a a.test/m/b"],
  ["a.test/m/cmd a.test/m/b -short", "a.test/m/cmd a.test/m/b"],
  ["./a -fixtures ./b", ""],
  ["./a -args ./b ./missing", ""],
  ["./a {endpoints}", ""],
  ["./cmd ./a ./missing", ""],
])("%s runs the packages: %s", (line, packages) => {
  enterModule();
  expect(whyNoGoCommand(line.split(" "))).toBeUndefined();
  expect(patternsIn(line.split(" ")).join(" ")).toBe(packages);
});

test.each([
  ["-run TestA ./a", /put the program or the Go package first/],
  ["./a ./missing ./b", /the package \.\/missing does not exist/],
  ["./a -v ./b", /the package \.\/b would not run/],
  ["./... -run TestA a.test/m/b", /the package a\.test\/m\/b would not run/],
])("%s is refused", (line, message) => {
  enterModule();
  expect(whyNoGoCommand(line.split(" "))).toMatch(message);
});

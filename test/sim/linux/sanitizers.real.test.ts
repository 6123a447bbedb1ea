/*
 * Builds with sanitizers as native guests, and the clones that they need. `test/worlds/languages` checks the verdicts.
 */
import { execFileSync } from "node:child_process";
import { expect, type TestContext, test } from "vitest";
import { builds, runGuest } from "./builds.ts";
import { whyNotOn } from "./native.ts";

const build = builds();
const run = (sanitizer: string, mistake: string) =>
  runGuest([build("mistakes", "-g", `-fsanitize=${sanitizer}`), mistake]);

function skipOldSanitizers({ skip }: TestContext): void {
  const release = Number.parseInt(execFileSync("gcc", ["-dumpversion"], { encoding: "utf8" }), 10);
  skip(whyNotOn("arm64") === undefined && release < 14, "sanitizers on arm64 need GCC 14");
}

test.for(["address,undefined", "thread"])(
  "a correct program reports nothing with -fsanitize=%s",
  (sanitizer, context) => {
    skipOldSanitizers(context);
    expect(run(sanitizer, "none")).toMatchObject({ exitCode: 0, lines: ["total 2"] });
  },
);

test.for([
  ["leak", "address,undefined", /Direct leak of 32 byte.* in misbehave .* 32 byte\(s\) leaked/s],
  ["heap-overflow", "address,undefined", /SUMMARY: AddressSanitizer: heap-buffer-overflow .* in misbehave/],
  ["int-overflow", "address,undefined", /runtime error: signed integer overflow.* in misbehave/s],
  ["race", "thread", /SUMMARY: ThreadSanitizer: data race .* in misbehave/],
] as const)("the report of a mistake names its function, and repeats: %s", ([mistake, sanitizer, report], context) => {
  skipOldSanitizers(context);
  const first = run(sanitizer, mistake);
  expect(first.lines.join("\n")).toMatch(report);
  expect(run(sanitizer, mistake)).toEqual(first);
});

test("a guest gets the results of Linux for the flags of clone", () => {
  const real = execFileSync(build("clones"), { encoding: "utf8" });
  expect(runGuest([build("clones")])).toMatchObject({ exitCode: 0, lines: real.trimEnd().split("\n") });
});

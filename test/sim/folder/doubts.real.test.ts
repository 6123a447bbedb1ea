/*
 * A doubt from the search to its replay, and the evidence of a disk error.
 */
import { describe, expect, test } from "vitest";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "../native/native.ts";
import { searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";

/** The driver does that after a failed write. */
const targetOf = (handling: string, strict: boolean): string => {
  const singleton_driver_a = `exec 3<f; echo b >>f || { ${handling}; exit 1; }`;
  const folder = folderWith({ first_a: "echo a >f", singleton_driver_a, eventually_a: "[ -e f ]" });
  return `${folder}:except=kill+powerLoss+fullDisk+failedRead,strict=${strict}`;
};

const lack = whyNotNative();
describe.skipIf(lack)(`a driver with a disk error${lack ? ` (${lack})` : ""}`, () => {
  test.each([
    ["rolls back", "read x <&3; echo a 1<>f", "holds"],
    ["looks at its data", "read x <f; echo No space left on device", "unknown"],
    ["finds wrong data after a retry", "echo b >>f; read x <&3; echo 2 instead of 1", "violated"],
  ])("that %s", async (_, handling, verdict) => {
    expect(await searched(targetOf(handling, true))).toMatchObject({ verdict });
  });

  test.each([
    [false, "holds", 0],
    [true, "unknown", 1],
  ])("gets a count, a remedy and a replay for its doubt with strict=%s", async (strict, verdict, code) => {
    const outputOf = async (...words: string[]) => {
      const printed = await printedBy(() => run([...words, "--out", temporaryFolder()]));
      const text = printed.stdout + printed.stderr;
      expect(printed.code, text).toBe(code);
      expect(text).toMatch(new RegExp(`^${verdict} .*1 doubt`, "m"));
      expect(text).toContain("exit with 75");
      return text;
    };
    const text = await outputOf("sim", "--jobs", "1", "--target", targetOf("read x <f", strict));
    await outputOf("replay", /faultline replay (\S+)/.exec(text)?.[1] ?? expect.unreachable(text));
  });
});

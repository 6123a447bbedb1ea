/*
 * A doubt from the search to its replay, and the evidence of a disk error.
 */

import { describe, expect, test } from "vitest";
import { commandsIn } from "../../../../scenarios/plan/plan.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { client, counterFiles } from "./counter-service.ts";
import { searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";
import { runOf } from "./single-runs.ts";

/** The driver does that after a failed write. */
const targetOf = (handling: string): string => {
  const singleton_driver_a = `exec 3<f; echo b >>f || { ${handling}; exit 1; }`;
  const folder = folderWith({ first_a: "echo a >f", singleton_driver_a, eventually_a: "[ -e f ]" });
  return `${folder}:except=kill+powerLoss+fullDisk+failedRead`;
};

const lack = whyNotNative();
describe.skipIf(lack)(`a driver with a disk error${lack ? ` (${lack})` : ""}`, () => {
  test.each([
    ["rolls back", "read x <&3; echo a 1<>f", "holds"],
    ["looks at a file that it has kept open", "read x <&3; echo expected b, got $x", "unknown"],
    ["does that, and then cannot clean up", "read x <&3; echo got $x; echo b 2>/dev/null >>f", "unknown"],
    ["looks at its data", "read x <f; echo No space left on device", "unknown"],
    ["reports wrong data, and then cannot clean up", "read x <f; echo no; echo b 2>/dev/null >>f", "unknown"],
    ["finds wrong data after a retry", "echo b >>f; read x <&3; echo 2 instead of 1", "violated"],
  ])("that %s", async (_, handling, verdict) => {
    expect(await searched(targetOf(handling))).toMatchObject({ verdict });
  });

  test("is interrupted by a write that a full disk cuts short", async () => {
    const singleton_driver_a = `perl -e 'open F, ">>f"; exit(syswrite(F, "x" x 9000) != 9000)'`;
    const folder = folderWith({ first_a: ": >f", singleton_driver_a, eventually_a: "[ -e f ]" });
    const { verdict, finished } = await searched(`${folder}:except=kill+powerLoss+failedWrite`);
    expect([
      verdict,
      finished.some(({ task }) => commandsIn(task.plan ?? expect.unreachable()).pointFaults[0]?.freeBlocks),
    ]).toEqual(["holds", true]);
  });

  test("gets a count, a remedy and a replay for its doubt", async () => {
    const outputOf = async (...words: string[]) => {
      const printed = await printedBy(() => run([...words, "--out", temporaryFolder()]));
      const text = printed.stdout + printed.stderr;
      expect(printed.code, text).toBe(1);
      expect(text).toMatch(/^unknown .*1 doubt/m);
      expect(text).toContain("exit with 75");
      return text;
    };
    const text = await outputOf("sim", "--jobs", "1", "--target", targetOf("read x <f"));
    await outputOf("replay", /faultline replay (\S+)/.exec(text)?.[1] ?? expect.unreachable(text));
  });
});

describe.skipIf(lack)(`a driver whose last request breaks${lack ? ` (${lack})` : ""}`, () => {
  test.each([
    ["has printed its progress", "echo looking for lost values", "", "holds"],
    ["has reported a loss", '[ -z "$again" ] || echo the value is lost', "", "violated"],
    ["has printed something unusual", '[ -z "$again" ] || echo found 2', "", "unknown"],
    ["has reported a loss before the error", '[ -z "$again" ] || echo the value is lost', "echo broken;", "unknown"],
    ["reports a loss only then", ":", "echo the value is lost;", "holds"],
  ])("and that %s", async (_, before, after, verdict) => {
    const driver = `until ask set; do again=1; echo again; done; ${before}; ask clear || { ${after} exit 1; }`;
    const folder = folderWith({ ...counterFiles(), singleton_driver_a: client(driver), eventually_a: "true" });
    const { points = [] } = await runOf(folder, [{ by: "lostReply", node: "db", point: 1 }]);
    expect(points.filter((it) => it.startsWith("db"))).toEqual(Array(3).fill("db send test"));
    const faults = [1, 3].map((point) => ({ by: "lostReply", node: "db", point }) as const);
    expect(await runOf(folder, faults)).toMatchObject({ verdict });
  });
});

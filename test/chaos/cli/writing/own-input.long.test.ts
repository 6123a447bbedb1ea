/*
 * Commands that write their results beside their input. They run and shrink a plan, which takes seconds.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { reportInputs } from "./report-commands.ts";

test("a file that replay or shrink has read is not replaced by their results", async () => {
  const folder = reportInputs();
  const replay = (path: string) => printedBy(() => run(["replay", path, `--out=${folder}`, "--shrink-s=0"]));
  const replayed = join(folder, "mine-1-replay");
  await replay(join(folder, "run"));
  writeFileSync(join(replayed, "report.html"), "earlier");
  for (const input of [replayed, join(replayed, "plan.json")]) {
    expect(await replay(input)).toMatchObject({ code: 1, stdout: expect.stringContaining(`${replayed}-2`) });
    expect(readFileSync(join(replayed, "report.html"), "utf8")).toBe("earlier");
  }

  const [given, plan] = [join(folder, "shrunk.json"), readFileSync(join(replayed, "plan.json"), "utf8")];
  writeFileSync(given, plan);
  expect(await printedBy(() => run(["shrink", given, "--shrink-s=280"]))).toMatchObject({ code: 1 });
  expect(readFileSync(given, "utf8")).not.toBe(plan);
  expect(readFileSync(join(folder, "shrunk-before.json"), "utf8")).toBe(plan);
});

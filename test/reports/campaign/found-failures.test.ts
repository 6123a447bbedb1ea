/*
 * A violation is printed and decides the exit code, also if the results cannot be written, and after a signal.
 */
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { catchOutput, printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failingScenario, scenarioText } from "../../sim/scenario-texts.ts";

function project(scenario: string) {
  const folder = temporaryFolder({ "mine.ts": scenario });
  const wordsOf = (line: string): string[] => line.replaceAll("DIR", folder).split(" ");
  return { folder, wordsOf, faultline: (line: string) => printedBy(() => run(wordsOf(line))) };
}

const sim = "sim --from DIR/mine.ts --jobs 1 --no-shrink";

describe.skipIf(process.platform !== "linux")("on a full disk, which only Linux has as a device", () => {
  test.for([
    [`${sim} --out DIR/full`, "mine-1/plan.json"],
    [`${sim} --seeds 2 --out DIR/full`, "overview.html"],
    [`${sim} --shard 1/1 --out DIR/full`, "shard-1-of-1.json"],
    ["merge DIR/first --out DIR/full", "overview.html"],
    ["check DIR/first/mine-1 --report DIR/full/page.html", "page.html"],
  ] as const)("%s keeps a violation, but does not pass without %s", async ([line, file]) => {
    for (const [scenario, code] of [
      [failingScenario, 1],
      [scenarioText(), 2],
    ] as const) {
      const { folder, faultline } = project(scenario);
      await faultline(`${sim} --shard 1/1 --out DIR/first`);
      mkdirSync(join(folder, "full/mine-1"), { recursive: true });
      symlinkSync("/dev/full", join(folder, "full", file));
      const { stdout, stderr, ...ended } = await faultline(line);
      expect([ended.code, stderr]).toEqual([code, expect.stringContaining("free some disk space")]);
      expect(/^violated /m.test(stdout + stderr)).toBe(code === 1);
    }
  });

  test.for([
    ["replay DIR/first/mine-1", "mine-1-replay"],
    [sim, "mine-1"],
  ] as const)("%s prints the steps and the JSON of a violation", async ([line, name]) => {
    const { folder, faultline } = project(failingScenario);
    await faultline(`${sim} --out DIR/first`);
    mkdirSync(join(folder, "full", name), { recursive: true });
    symlinkSync("/dev/full", join(folder, "full", name, "plan.json"));
    const { code, stdout, stderr } = await faultline(`${line} --out DIR/full --json`);
    expect([code, JSON.parse(stdout)]).toMatchObject([1, { verdict: "violated", run: null }]);
    expect(stderr).toMatch(/^failure .*\n(?: .*\n)* +[\d.]+ s /m);
  });
});

test.for([
  ["SIGINT", failingScenario, 1, 1],
  ["SIGTERM", failingScenario, 1, 1],
  ["SIGTERM", scenarioText(), 130, 2],
] as const)(
  "after %s, merge has the runs of a shard and misses the shard (%#)",
  async ([signal, scenario, ...codes]) => {
    const { folder, wordsOf, faultline } = project(scenario);
    catchOutput();
    const before = process.listeners(signal);
    // With --json, the first output is the result of the first seed.
    vi.mocked(process.stdout.write).mockImplementationOnce(() => {
      for (const listener of process.listeners(signal)) if (!before.includes(listener)) listener(signal);
      return true;
    });
    const code = await run(wordsOf(`${sim} --seeds 60 --shard 1/1 --json --out DIR/results/1`));
    vi.restoreAllMocks();
    const merged = await faultline("merge DIR/results --json --out DIR/merged");
    expect([code, merged.code]).toEqual(codes);
    expect(JSON.parse(merged.stdout)).toMatchObject({ runs: 1, missingShards: [1] });
    expect(readFileSync(join(folder, "results/1/junit.xml"), "utf8")).toContain("59 of 60 runs did not take place");
  },
);

test.for([
  [failingScenario, 1],
  [scenarioText(), 0],
] as const)("replay --trace has the exit code of its verdict (%#)", async ([scenario, code]) => {
  const { faultline } = project(scenario);
  await faultline(`${sim} --out DIR/first`);
  expect(await faultline("replay DIR/first/mine-1 --trace --out DIR/out")).toMatchObject({
    code,
    stdout: expect.stringMatching(code === 1 ? /^[\d.]+ ms n1 .*^violated /ms : /^[\d.]+ ms n1 .*^holds /ms),
  });
});

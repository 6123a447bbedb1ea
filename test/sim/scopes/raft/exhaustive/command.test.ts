import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { smallScenarioNamed } from "../../../../../scenarios/catalog/small/index.ts";
import { Rules } from "../../../../../sim/scopes/raft/exhaustive/rules.ts";
import { catchOutput, type Printed } from "../../../../kit/printed.ts";
import { run } from "../../../../kit/run-command.ts";

let folder = "";
let printed: Printed;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "faultline-exhaustive-"));
  printed = catchOutput();
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true, force: true });
});

const jsonLines = (): readonly { readonly [field: string]: unknown }[] =>
  printed.stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { [field: string]: unknown });

describe("faultline sim --exhaustive", () => {
  test("reports the reached depth and passes when it reaches a limit from the command line", async () => {
    expect(await run(["sim", "--exhaustive", "earlier-terms", "--depth", "5", "--json", "--out", folder])).toBe(0);
    const [line] = jsonLines();
    expect(line).toMatchObject({ scenario: "earlier-terms", verdict: "holds", end: "depth", depth: 5, rule: null });
    expect(Number(line?.["waiting"])).toBeGreaterThan(0);
    expect(printed.stderr).toMatch(/^untested .*stopped at --depth, not exhausted: \d+ states not expanded/m);
    expect(printed.stderr).toMatch(/^holds +0 of 1 scenario exhausted/m);
  });

  test("stops at a limit of states", async () => {
    expect(await run(["sim", "--exhaustive", "earlier-terms", "--states-max", "900", "--out", folder])).toBe(0);
    expect(printed.stdout).toContain("900 states");
    expect(printed.stdout).toContain("stopped at --states-max, not exhausted");
  });

  test("reports what it reached when it is interrupted, and exits with 130", async () => {
    const running = run(["sim", "--exhaustive", "earlier-terms", "rival-tails", "--json", "--out", folder]);
    for (let turn = 0; turn < 3; turn++) await nextTurn();
    process.emit("SIGINT");
    expect(await running).toBe(130);
    expect(jsonLines()).toHaveLength(1);
    expect(jsonLines()[0]).toMatchObject({ scenario: "earlier-terms", end: "interrupted", verdict: "unknown" });
  });

  test("exits with 1 when a rule is broken, and keeps the path as text and JSON", async () => {
    const broken = { rule: "commit-not-durable", text: "as if whatever the first leader brings were on too few disks" };
    vi.spyOn(Rules.prototype, "undurable").mockReturnValue(broken);
    expect(await run(["sim", "--exhaustive", "earlier-terms", "--json", "--out", folder])).toBe(1);
    const kept = join(folder, "earlier-terms-exhaustive");
    const [line] = jsonLines();
    expect(line).toMatchObject({ verdict: "violated", end: "violated", depth: 3, rule: broken.rule, run: kept });
    const path = readFileSync(join(kept, "path.txt"), "utf8");
    expect(path.split("\n").filter((text) => /^ {0,3}\d+ {2}/.test(text))).toHaveLength(3);
    expect(path).toContain("an election timeout passes at member 1");
    expect(path).toContain(`✗ ${broken.rule}: ${broken.text}`);
    expect(JSON.parse(readFileSync(join(kept, "verdict.json"), "utf8"))).toMatchObject(line ?? {});
    expect(JSON.parse(readFileSync(join(kept, "scenario.json"), "utf8"))).toEqual(smallScenarioNamed("earlier-terms"));
    expect(printed.stderr).toContain("repeat   faultline sim --exhaustive earlier-terms");
  });

  test.each([
    [["--exhaustive", "rival-tail"], 'no small scenario is named "rival-tail"; did you mean rival-tails?'],
    [["--exhaustive", "--seeds", "5"], "--seeds applies to random seeds"],
    [["--exhaustive", "--verify"], "--verify applies to random seeds"],
    [["--exhaustive", "--depth", "0"], "give a whole number from"],
    [["steady", "--depth", "3"], "--depth needs --exhaustive"],
    [["steady", "--states-max", "3"], "--states-max needs --exhaustive"],
  ])("refuses %j with exit code 2", async (args, text) => {
    expect(await run(["sim", ...args])).toBe(2);
    expect(printed.stderr).toContain(text);
    expect(printed.stdout).toBe("");
  });
});

describe("faultline bugs --by exhaustive", () => {
  test("finds a planted bug by a shortest path and writes the result to bugs.md", async () => {
    const name = "votes-asked-before-own-is-durable";
    const args = ["bugs", name, "--by", "exhaustive", "--budget-s", "280", "--json", "--out", folder];
    expect(await run(args)).toBe(0);
    expect(jsonLines()).toHaveLength(1);
    expect(jsonLines()[0]).toMatchObject({
      bug: name,
      found: true,
      seeds: 0,
      check: null,
      exhaustive: { scenario: "votes-and-crashes", found: true, depth: 9, rule: "two-leaders" },
    });
    expect(printed.stderr).toContain(`found    ${name}`);
    expect(readFileSync(join(folder, "bugs.md"), "utf8")).toContain("two-leaders in `votes-and-crashes`, 9 steps");
  });

  test("finds a member that misses the loss of its disk, although it still elects no incomplete log", async () => {
    expect(
      await run(["bugs", "forgotten-promises-go-unnoticed", "--by", "exhaustive", "--json", "--out", folder]),
    ).toBe(0);
    expect(jsonLines()).toMatchObject([{ exhaustive: { scenario: "emptied-disk", rule: "loss-unnoticed" } }]);
  });

  test("refuses an unknown kind of search, and a bug without a small scenario", async () => {
    expect(await run(["bugs", "longer-log-wins", "--by", "luck"])).toBe(2);
    expect(await run(["bugs", "more-is-false-on-a-full-page", "--by", "exhaustive"])).toBe(2);
    expect(printed.stderr).toContain("names no small scenario");
  });
});

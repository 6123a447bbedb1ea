import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { linesOfSteps } from "../../../reports/explain/explanation.ts";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan, toStored } from "../../../scenarios/plan/plan-format.ts";
import type { RunSummary } from "../../../scenarios/verdict/run-result.ts";
import { chooseCampaign, withDefaultSearch } from "../../../sim/cli/choose-campaign.ts";
import { planOf } from "../../../sim/scopes/cluster/runner.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { catchOutput, type Printed, printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";

let folder = "";
let printed: Printed;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "faultline-sim-cli-"));
  printed = catchOutput();
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true, force: true });
});

/** Two seconds of a steady cluster; with `lossPpm` of all messages lost. */
function shortPlan(lossPpm: number): Plan {
  const scenario = scenarioNamed("steady");
  if (scenario === undefined) throw new Error("steady is gone");
  const plan = planOf(scenario, 2);
  return {
    ...plan,
    link: { ...plan.link, lossPpm },
    clients: plan.clients.map((client) => ({ ...client, calls: client.calls.filter((call) => call.atMs < 4_000) })),
    phases: { safetyMs: 2_000, progressBoundMs: 3_000, settleMs: 500 },
  };
}

function written(plan: Plan): string {
  const file = join(folder, "plan.json");
  writeFileSync(file, serialisePlan(plan));
  return file;
}

describe("faultline sim", () => {
  test("prints one JSON object for each run and nothing else on standard output", async () => {
    expect(await run(["sim", "steady", "--seed", "5", "--jobs", "1", "--json", "--out", folder])).toBe(0);
    const lines = printed.stdout.trim().split("\n");
    expect(lines).toHaveLength(1);
    const line = JSON.parse(lines[0] ?? "") as { [field: string]: unknown };
    expect(line).toMatchObject({ scenario: "steady", seed: 5, verdict: "holds", run: join(folder, "steady-5") });
    expect(line["digest"]).toMatch(/^[0-9a-f]{16}$/);
    for (const file of ["plan.json", "history.jsonl", "verdict.json"]) {
      expect(existsSync(join(folder, "steady-5", file))).toBe(true);
    }
    printed.stdout = "";
    expect(await run(["replay", join(folder, "steady-5"), "--json"])).toBe(0);
    expect((JSON.parse(printed.stdout) as { digest: string }).digest).toBe(line["digest"]);
    expect(printed.stdout).not.toContain("the code has changed");
  });

  test("writes the results of a shard to a file that names the shard", async () => {
    const blob = join(folder, "blob.json");
    expect(await run(["sim", "steady", "--seeds", "1", "--shard", "1/2", "--blob", blob, "--out", folder])).toBe(0);
    expect(JSON.parse(readFileSync(blob, "utf8"))).toMatchObject({ shard: { index: 1, count: 2 }, runs: [] });
  });

  describe("on a CI runner that numbers its jobs", () => {
    beforeEach(() => {
      vi.stubEnv("CI_NODE_INDEX", "1");
      vi.stubEnv("CI_NODE_TOTAL", "3");
    });
    afterEach(() => vi.unstubAllEnvs());

    test("each job runs a single seed, because the jobs of a matrix do not share their work", async () => {
      expect(await run(["sim", "steady", "--seed", "1", "--json", "--out", folder])).toBe(0);
      expect(printed.stdout.trim().split("\n")).toHaveLength(1);
    });

    test("a shard that nobody requested and that has no run is refused, with the remedy", async () => {
      expect(await run(["sim", "steady", "--seeds", "1", "--out", folder])).toBe(2);
      expect(printed.stderr).toContain("add --shard 1/1 to run all of them here");
    });
  });

  test("--verify and --without-invariants are part of the command that repeats a run", async () => {
    const flags = ["--verify", "--without-invariants"];
    expect(await run(["sim", "steady", "--seed", "5", "--jobs", "1", "--out", folder, ...flags])).toBe(0);
    const verdict = JSON.parse(readFileSync(join(folder, "steady-5", "verdict.json"), "utf8")) as RunSummary;
    expect(verdict.repeat).toBe("faultline sim steady --seed 5 --verify --without-invariants");
    expect(verdict.checks.map(({ name }) => name)).toContain("repeatable");
    expect(printed.stdout).toContain("checked  the two runs of the plan were equal");
  });

  test("the runs of a range are made on demand", async () => {
    const { seeds } = await chooseCampaign(["steady"], { seeds: { from: 1, to: 2 ** 40 }, shard: "1/2" });
    const [first] = seeds.batches;
    expect([seeds.count, first?.slice(0, 2).map(({ seed }) => seed)]).toEqual([2 ** 39, [2, 4]]);
  });

  test.for([
    [[], { target: "./kv.ts" }, true],
    [[], { target: "redis", known: "known" }, true],
    [[], { target: "./kv.ts", searchRuns: 3 }, undefined],
    [[], { target: "./kv.ts", seed: 3 }, undefined],
    [["steady"], { target: "./kv.ts" }, undefined],
    [[], { target: "etcd@3.7.5" }, undefined],
    [[], {}, undefined],
  ] as const)("the scenarios %j with %j get the default search: %s", ([names, flags, has]) => {
    expect(withDefaultSearch(names, flags)).toEqual({ ...flags, hasDefaultSearch: has });
  });

  test("refuses unknown scenarios, invalid seeds, and --seed together with a range of --seeds", async () => {
    expect(await run(["sim", "steddy"])).toBe(2);
    expect(printed.stderr).toContain('no scenario is named "steddy"; did you mean steady?');
    expect(await run(["sim", "--target", "redis", "--", "python3", "test.py"])).toBe(2);
    expect(printed.stderr).toContain("faultline init my-test");
    expect(await run(["sim", "--seeds", "9..3"])).toBe(2);
    expect(await run(["sim", "--seeds", "3..4", "--seed", "1"])).toBe(2);
    expect(await run(["sim", "--shard", "3/2"])).toBe(2);
    expect(printed.stdout).toBe("");
  });
});

describe("faultline replay and shrink", () => {
  test("replay exits with 1 when a check is violated, and names the check", async () => {
    expect(await run(["replay", written(shortPlan(1_000_000)), "--out", folder])).toBe(1);
    expect(printed.stdout).toContain("violates progress");
    expect(printed.stdout).toContain(`repeat   faultline replay ${join(folder, "plan.json")}`);
    expect(existsSync(join(folder, "steady-2-replay", "report.html"))).toBe(true);
  });

  test.each(["replay", "shrink"])("%s says that it does not repeat a drill, and how to do that", async (command) => {
    const repeatPlan = "faultline drill --plan plan.json --target etcd";
    writeFileSync(join(folder, "verdict.json"), JSON.stringify({ world: "real", repeatPlan }));
    await run([command, written(shortPlan(0))]);
    expect(command === "replay" ? printed.stdout : printed.stderr).toContain(`to repeat that run: ${repeatPlan}`);
  });

  test("replay --verify finds two runs of a plan equal", async () => {
    expect(await run(["replay", written(shortPlan(0)), "--verify"])).toBe(0);
    expect(printed.stdout).toMatch(/two runs of the plan agree in all \d+ events/);
  });

  test("replay --until-ms prints the last events and the state of each member", async () => {
    expect(await run(["replay", written(shortPlan(0)), "--until-ms", "1500"])).toBe(0);
    expect(printed.stdout).toMatch(/^n1 (?:leader|follower) term=1 leader=\d/m);
    expect(printed.stdout).toMatch(/ms n\d peerMessage \d→\d/);
  });

  test.each([
    { length: 12, leavesOut: false },
    { length: 30, leavesOut: true },
  ])(
    "shrink prints the steps of verdict.json, which tell or count each of $length faults",
    async ({ length, leavesOut }) => {
      const faults = Array.from({ length }, (_, turn) =>
        at(50 * (turn + 1))[turn % 2 === 0 ? "pause" : "resume"]("n1"),
      );
      // Shrinking removes nothing, so more faults stay than the steps of an unshrunk run show.
      vi.spyOn(scopes.cluster, "shrink").mockImplementation(function* () {});
      await run(["replay", written({ ...shortPlan(1_000_000), faults }), "--out", folder]);
      const directory = join(folder, "steady-2-replay");
      printed.stdout = "";
      await run(["shrink", directory]);
      const { steps, otherFaults = [] } = JSON.parse(readFileSync(join(directory, "verdict.json"), "utf8")).explanation;
      expect([...steps, ...otherFaults].filter(({ kind }) => kind === "fault").length).toBeGreaterThanOrEqual(length);
      expect(printed.stdout.includes(`The steps leave out ${otherFaults.length} other faults`)).toBe(leavesOut);
      expect(printed.stdout).toContain(linesOfSteps(steps).join("\n"));
    },
  );

  test("shrink keeps the failure and removes the parts that it does not need", async () => {
    const file = written(shortPlan(1_000_000));
    expect(await run(["shrink", file, "--shrink-s", "280", "--json"])).toBe(1);
    const report = JSON.parse(printed.stdout) as {
      failure: string;
      partsBefore: number;
      partsAfter: number;
      plan: string;
    };
    expect(report.partsAfter).toBeLessThan(report.partsBefore / 10);
    printed.stdout = "";
    expect(await run(["replay", report.plan, "--out", folder])).toBe(1);
    expect(printed.stdout).toContain(report.failure.split(":")[0]);
  });

  test("a plan that does not fail, a missing file and a plan of another version are refused", async () => {
    const plan = shortPlan(0);
    expect(await run(["shrink", written(plan)])).toBe(2);
    expect(await run(["replay", join(folder, "none")])).toBe(2);
    expect(printed.stderr).toContain("does not exist");
    writeFileSync(join(folder, "new.json"), JSON.stringify({ ...toStored(plan), version: 99 }));
    expect(await run(["replay", join(folder, "new.json")])).toBe(2);
    expect(printed.stderr).toContain("99");
  });
});

test("replay with a seed names the command that repeats a seed", async () => {
  const { code, stderr } = await printedBy(() => run(["replay", "leader-killed", "--seed", "17"]));
  expect([code, stderr]).toEqual([2, expect.stringContaining("faultline sim leader-killed --seed 17")]);
});

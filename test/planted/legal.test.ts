/*
 * The changes in legal/ alter what members do within the limits of Raft and etcd's API. No check may report them: a check
 * that does enforces a rule that etcd does not have.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { builtInScenario } from "../../reports/scenario-file/built-in.ts";
import { bugsFolder, readBugs } from "../../sim/bugs/planted-bugs.ts";
import { PlantedCopy } from "../../sim/bugs/planted-copy.ts";
import { planOf, runPlan } from "../../sim/runner.ts";

const changes = readBugs(join(bugsFolder, "legal"));
/** One run of each scenario that a change names. */
const seeds = 2;
const smallSeeds = 10;
/** A run of the second scenario that every change names: with several scenarios, seed s runs scenario s mod count. */
const common = { scenario: "leader-killed", seed: 1 } as const;

interface RunLine {
  readonly scenario: string;
  readonly seed: number;
  readonly digest: string;
  readonly verdict: string;
  readonly checks: readonly { readonly name: string; readonly verdict: string; readonly detail: string }[];
}

const unchangedDigest = runPlan(planOf(builtInScenario(common.scenario), common.seed)).digest;

test("each legal change says why it is legal and names the scenarios that exercise it", () => {
  expect(changes.length).toBeGreaterThanOrEqual(6);
  for (const { name, change } of changes) {
    const lines = change.about.split("\n");
    expect(lines[0], name).toMatch(/^[A-Z].*\.$/);
    expect(lines[1], name).toMatch(/^Legal: .*\.$/);
    expect(lines[2]?.split(" "), name).toEqual(["Scenarios:", expect.any(String), common.scenario]);
  }
});

describe("no check reports a legal change", () => {
  test.each(changes)(
    "$name",
    async (change) => {
      const scenarios = /^Scenarios: (.+)$/m.exec(change.change.about)?.[1] ?? "";
      const commands = [
        `${scenarios} --seeds ${seeds}`,
        `--scope raft --seeds ${smallSeeds}`,
        `--scope store --seeds ${smallSeeds}`,
      ];
      const runs: RunLine[] = [];
      const { errors } = await PlantedCopy.using(change, "test/planted/simulate-each.ts", (copy) =>
        copy.run(commands, 170_000, (line) => runs.push(JSON.parse(line))),
      );
      const reported = runs.flatMap(({ scenario, seed, checks }) =>
        checks
          .filter(({ verdict }) => verdict !== "holds")
          .map((check) => `${scenario} ${seed}: ${check.name} ${check.verdict}: ${check.detail}`),
      );
      expect(reported).toEqual([]);
      expect(runs.length, errors).toBe(seeds + 2 * smallSeeds);
      const same = runs.find(({ scenario, seed }) => scenario === common.scenario && seed === common.seed);
      expect(same?.digest, "the change has an effect").not.toBe(unchangedDigest);
    },
    180_000,
  );
});

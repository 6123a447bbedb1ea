/*
 * The changes in legal/ alter what members do within the limits of Raft and etcd's API. No check may report them: a check
 * that does enforces a rule that etcd does not have.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { repetitions } from "../kit/repetitions.ts";
import { bugsFolder, readBugs } from "./command/planted-bugs.ts";
import { PlantedCopy } from "./command/planted-copy.ts";
import { runsOf } from "./legal-runs.ts";

const changes = readBugs(join(bugsFolder, "legal"));

interface RunLine {
  readonly scenario: string;
  readonly seed: number;
  readonly digest: string;
  readonly verdict: string;
  readonly checks: readonly { readonly name: string; readonly verdict: string; readonly detail: string }[];
}

function differsFromUnchanged(runs: readonly RunLine[], scenarios: readonly string[]): boolean {
  for (const { digest } of runsOf(scenarios)) if (!runs.some((run) => run.digest === digest)) return true;
  return false;
}

test("each legal change says why it is legal and names the scenarios that exercise it", () => {
  expect(changes.length).toBeGreaterThanOrEqual(6);
  for (const { name, change } of changes) {
    const lines = change.about.split("\n");
    expect(lines[0], name).toMatch(/^[A-Z].*\.$/);
    expect(lines[1], name).toMatch(/^Legal: .*\.$/);
    expect(lines[2]?.split(" "), name).toEqual(["Scenarios:", expect.any(String), "leader-killed"]);
  }
});

describe("no check reports a legal change", () => {
  test.each(changes.slice(0, repetitions({ short: 1, full: changes.length })))("$name", async (change) => {
    const scenarios = /^Scenarios: (.+)$/m.exec(change.change.about)?.[1]?.split(" ") ?? [];
    const runs: RunLine[] = [];
    const { code, errors } = await PlantedCopy.using(change, "test/planted/legal-runs.ts", (copy) =>
      copy.run(scenarios, 280_000, (line) => runs.push(JSON.parse(line))),
    );
    const reported = runs.flatMap(({ scenario, seed, checks }) =>
      checks
        .filter(({ verdict }) => verdict !== "holds")
        .map((check) => `${scenario} ${seed}: ${check.name} ${check.verdict}: ${check.detail}`),
    );
    expect(reported).toEqual([]);
    expect([code, runs.length], errors).toEqual([0, 32]);
    expect(differsFromUnchanged(runs, scenarios), "the change has an effect").toBe(true);
  });
});

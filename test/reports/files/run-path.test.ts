/*
 * Which directory a run gets, and what happens to the run that was there.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { moveFailureAside, pathBesideFailures, runNameOf } from "../../../reports/files/run-path.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failingScenario, scenarioText } from "../../sim/scenario-texts.ts";

const nameOn = (target: string): string => runNameOf({ scenario: "leader-killed", seed: 17, target });

/** @param verdict the text of verdict.json; undefined: the run did not end */
function earlierRun(verdict: string | undefined): string {
  const path = join(temporaryFolder(), "run");
  mkdirSync(path);
  writeFileSync(join(path, "history.jsonl"), "");
  if (verdict !== undefined) writeFileSync(join(path, "verdict.json"), verdict);
  return path;
}
const ended = (verdict: string, target: string): string => JSON.stringify({ verdict, target });

test("the directory of a simulated run names every target except the default one", () => {
  expect(["faultline", "etcd@3.5.2", "etcd@3.5.17,3.6.0"].map(nameOn)).toEqual([
    "leader-killed-17",
    "leader-killed-17-etcd-3.5.2",
    "leader-killed-17-etcd-3.5.17-3.6.0",
  ]);
  const checkouts = ["etcd@/a/etcd", "etcd@/b/etcd", "etcd@/a-etcd", `etcd@/${"a".repeat(300)}`].map(nameOn);
  expect(new Set(checkouts).size).toBe(4);
  for (const name of checkouts) expect(name).toMatch(/^leader-killed-17-etcd-.{1,40}-[0-9a-f]{6}$/);
});

test.each([
  [ended("holds", "./a.ts"), ""],
  [ended("holds", "./a.ts:disk=off"), "-2"],
  [ended("violated", "./a.ts"), "-2"],
  [ended("unknown", "./a.ts"), "-2"],
  ["{", "-2"],
  [undefined, "-2"],
])("a drill of ./a.ts beside the run %s gets the suffix '%s'", (verdict, suffix) => {
  const path = earlierRun(verdict);
  expect(pathBesideFailures(path, "./a.ts")).toBe(path + suffix);
});

test.each([
  [ended("violated", "faultline"), "holds", true],
  [ended("violated", "faultline"), "unknown", true],
  [ended("violated", "etcd@3.5.2"), "violated", true],
  [ended("violated", "faultline"), "violated", false],
  [ended("holds", "faultline"), "violated", false],
] as const)("the run %s makes room for one that %s by moving: %s", (earlier, verdict, isMoved) => {
  const path = earlierRun(earlier);
  moveFailureAside(path, { verdict, target: "faultline" });
  expect([existsSync(`${path}-failed`), existsSync(path)]).toEqual([isMoved, !isMoved]);
});

test("a passing run of sim gets the usual name, and keeps the failed run beside it", async () => {
  const folder = temporaryFolder({ "fails.ts": failingScenario, "holds.ts": scenarioText() });
  const out = join(folder, "out");
  const sim = (file: string) =>
    printedBy(() => run(["sim", "--from", join(folder, file), "--seed", "1", "--no-shrink", "--out", out]));
  await sim("fails.ts");
  expect((await sim("holds.ts")).stderr).toContain(`the earlier failed run to ${join(out, "mine-1-failed")}`);
  const verdictOf = (name: string): string => JSON.parse(readFileSync(join(out, name, "verdict.json"), "utf8")).verdict;
  expect(readdirSync(out).map((name) => [name, verdictOf(name)])).toEqual([
    ["mine-1", "holds"],
    ["mine-1-failed", "violated"],
  ]);
});

test("two branches of one seed on a server have different directories", () => {
  const branch = { scenario: "store-faults", seed: 17, target: "nats", varied: true } as const;
  expect(runNameOf({ ...branch, digest: "0123456789abcdef" })).not.toBe(
    runNameOf({ ...branch, digest: "f".repeat(16) }),
  );
});

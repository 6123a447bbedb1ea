/*
 * Whole runs of nodes that show their state: a lease with invariants of its own. Also the assertions of such nodes.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { at, scenario } from "../../../../index.ts";
import type { ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { runScenario } from "../../../../sim.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const load = scenario({ name: "lease", durationMs: 2_000 });
/** Each worker gets the lease once. The arbiter restarts just after the holder is cut off, while its lease is valid. */
const faults: readonly ProgramFault[] = [
  at(100).isolate("n2"),
  at(700).healNetwork(),
  at(700).isolate("n3"),
  at(710).kill("n1"),
  at(720).restart("n1"),
];

async function runOf(mode: string) {
  const target = `${join(import.meta.dirname, "lease/lease.mjs")}:mode=${mode}`;
  const [run] = await runScenario(load, { target, faults, out: temporaryFolder() });
  return run ?? expect.unreachable("a scenario has a run");
}

test("the correct lease holds, and has the same digest without observe", async () => {
  const [observed, plain] = [await runOf("correct"), await runOf("unobserved")];
  expect(observed.verdict, observed.failure).toBe("holds");
  expect(observed.checks).toContainEqual(expect.objectContaining({ name: "own-invariants", verdict: "holds" }));
  expect(plain.checks.map(({ name }) => name)).not.toContain("own-invariants");
  expect(observed.digest).toBe(plain.digest);
});

test("an arbiter that does not wait after its restart breaks an invariant, and the page has the changes", async () => {
  const { verdict, failure, report = "" } = await runOf("impatient");
  expect(verdict).toBe("violated");
  expect(failure).toContain('a step of n2 breaks the invariant "one node holds the lease": n2 and n3 hold it');
  expect(failure).toMatch(/n3\) has holds = true.*n1\) is killed.*n2\) has holds = true/s);
  const [diagram] = /<svg.*?<\/svg>/s.exec(readFileSync(report, "utf8")) ?? [];
  expect(diagram).toMatch(/n3\) has holds = true.*n2\) has holds = true.*breaks the invariant/s);
  expect(readFileSync(join(report, "../junit.xml"), "utf8")).toContain("one node holds the lease");
});

test("an invariant remembers the states from before a restart, and none of another run", async () => {
  const [first, second] = [await runOf("forgets"), await runOf("forgets")];
  expect(first.failure).toContain("broken invariant: the epoch never falls");
  expect(second.checks).toEqual(first.checks);
});

test("the promise raft follows a node across its restart, and lists the rules that could not apply", async () => {
  const { verdict, untested } = await runOf("correct,shows=raft");
  expect([verdict, untested.map(({ name }) => name)]).toEqual(["holds", expect.arrayContaining(["state-differs"])]);
  expect((await runOf("forgets,shows=raft")).failure).toMatch(/was in term 2, but after its restart .* add stored/s);
});

test.each([
  ["throws", /server.mjs:\d+:\d+: observe of n1: its function fails: Cannot read properties of undefined/],
  ["random", /server.mjs:\d+:\d+: observe of n1: .* draws a random number/],
  ["id", /server.mjs:\d+:\d+: observe of n1: .* draws a random number/],
  ["prints", /server.mjs:\d+:\d+: observe of n1: .* would change the run/],
  ["async", /server.mjs:\d+:\d+: observe of n1: its function is asynchronous/],
  ["no-raft", /server.mjs:\d+:\d+: observe of n1: isLeader is missing/],
  ["bad-invariant", /lease.mjs:\d+:\d+: the invariant "typo" fails: Cannot read properties of undefined/],
  ["misspelt", /lease.mjs:\d+:\d+: the invariant "typo" reads the field holsd, which no state has ever had/],
  ["misspelt-later", /the invariant "typo" reads the field epohc/],
  ["changes", /lease.mjs:\d+:\d+: the invariant "typo" changes a state of a node: it writes its field holds/],
  ["changes-later", /the invariant "typo" changes a state of a node: it writes its field epoch/],
  ["no-result", /lease.mjs.*: the invariant "typo" returns nothing; return true, false, or a text/],
  ["silent", /has invariants, but no node calls observe/],
  ["empty", /never returns a state/],
])("the mode %s is a usage error", async (mode, message) => {
  await expect(runOf(mode)).rejects.toThrow(message);
});

test("each way of writing an assertion counts", async () => {
  const { violations = [] } = (await runOf("asserts")).checks.find(({ name }) => name === "assertions") ?? {};
  expect(violations.map(({ message }) => message)).toEqual(["at once", "with a promise", "in the log", "in pieces"]);
});

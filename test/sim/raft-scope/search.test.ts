/*
 * Searches are limited by runs and not by time, so the results do not depend on the machine. They run as bundles, so that
 * each can contain a planted bug.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { bundle } from "../../../sim/bugs/bundle.ts";
import { type PlantedBug, readBugs } from "../../../sim/bugs/planted-bugs.ts";
import type * as Search from "../../../sim/raft-scope/search.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-raft-scope-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function load(bug?: PlantedBug): Promise<typeof Search> {
  const file = join(folder, `${bug?.name ?? "unchanged"}.mjs`);
  await bundle("sim/raft-scope/search.ts", file, bug);
  return import(file);
}

test("3,000 random runs of Raft break no rule", async () => {
  const { search } = await load();
  const { runs, events, finding } = search({ firstSeed: 1, runsMax: 3_000 });
  expect(finding).toBeUndefined();
  expect(runs).toBe(3_000);
  expect(events).toBeGreaterThan(1_000_000);
});

test("equal seeds give equal digests, and other seeds give other digests", async () => {
  const { search } = await load();
  const first = search({ firstSeed: 1, runsMax: 100 });
  expect(search({ firstSeed: 1, runsMax: 100 })).toEqual(first);
  expect(search({ firstSeed: 101, runsMax: 100 }).digest).not.toBe(first.digest);
});

test.each([
  ["earlier-terms-commit-by-count", "commit-of-earlier-term"],
  ["vote-granted-before-durable", "vote-not-durable"],
  ["changes-of-members-overlap", "two-changes-at-once"],
  ["one-half-of-a-joint-configuration-decides", "commit-not-durable"],
  ["read-without-proof", "stale-read"],
])("2,000 random runs of Raft find the planted bug %s", async (name, rule) => {
  const bug = readBugs().find((one) => one.name === name);
  if (bug === undefined) throw new Error(`${name}.change is missing`);
  const { search } = await load(bug);
  expect(search({ firstSeed: 1, runsMax: 2_000 }).finding?.rule).toBe(rule);
});

/*
 * Searches of replicas that merge: correct and broken ones of our own, and those of Yjs and Automerge.
 */
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { expect, test } from "vitest";
import { withCertificates } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { offline, replicas, runsOf } from "./replica-runs.ts";

async function expectHolds(...args: Required<Parameters<typeof runsOf>>): Promise<void> {
  const runs = await runsOf(...args);
  expect(
    runs.map(({ verdict }) => verdict),
    runs.at(-1)?.failure,
  ).toEqual(Array(args[2]).fill("holds"));
}

const failureOf = async (...args: Parameters<typeof runsOf>) => (await runsOf(...args)).at(-1)?.failure;

/** Returns the setting for that server, with its package beside it. */
function installed(file: string, dependency: string): string {
  const cwd = temporaryFolder({ "package.json": "{}" });
  cpSync(replicas, cwd, { recursive: true });
  execFileSync("npm", ["install", "--ignore-scripts", "--no-audit", dependency], { cwd, env: withCertificates() });
  return `server=${cwd}/${file}`;
}

test.each(["map", "siblings", "text"])("the correct %s holds in a search", (type) =>
  expectHolds("store-faults", `type=${type}`, 12),
);

test.each([
  ["type=map,flaw=no-resync", /violates convergence \(replicas-differ\)/],
  ["type=map,flaw=no-sync", /violates convergence \(lost-write\).* fault [^\n]*power/s],
  ["type=map,flaw=wall-clock", /violates convergence \(lost-write\).* fault [^\n]*clock/s],
  ["type=text,flaw=no-resync", /violates conditions \(nodes-disagree\)/],
])("a search finds %s", async (settings, pattern) => {
  expect(await failureOf("store-faults", settings, 30)).toMatch(pattern);
});

test("a Y.Map holds and fails durable, whose report names the right promise; a Y.Text converges", async () => {
  const server = installed("yjs.mjs", "yjs@13");
  await expectHolds(offline, server, 10);
  await expectHolds("store-faults", server, 12);
  await expectHolds("store-faults", `${server},type=text`, 6);
  expect(await failureOf(offline, `${server},promise=durable`, 10)).toContain('promise "causal-convergence"');
});

test("a map of Automerge holds", () =>
  expectHolds("store-faults", installed("automerge.mjs", "@automerge/automerge@3"), 6));

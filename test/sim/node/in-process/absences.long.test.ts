/*
 * A failure that the smaller machine of a node may have caused is no violation, and a harmless probe hides no bug.
 */

import { join } from "node:path";
import { expect, test } from "vitest";
import { runScenario } from "../../../../sim.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { load, powerLoss } from "./relay-runs.ts";

async function runOf(settings: string) {
  const target = `${join(import.meta.dirname, "needy.mjs")}:mode=${settings}`;
  const [run] = await runScenario(load, {
    target,
    guest: "process",
    faults: [powerLoss(1_900)],
    out: temporaryFolder(),
  });
  return { ...run, missing: run?.untested.filter(({ kind }) => kind === "missing") };
}

test("each probe is listed once, with its place", async () => {
  const { verdict, missing } = await runOf("probe");
  expect(verdict).toBe("holds");
  expect(missing?.map(({ name }) => name)).toEqual(["/.dockerenv", "process.binding", "/proc/self/cgroup"]);
  expect(missing?.[0]?.reason).toMatch(
    /^a node reads \/.dockerenv at needy-server.mjs:\d+:\d+, which.* add it to "absent" in the store file$/,
  );
});

test.each(["probe-unsynced", "probe-crash", "probe-early", "optional-unsynced", "optional-crash", "library-early"])(
  "the bug of the mode %s is a violation",
  async (mode) => {
    const { verdict, missing } = await runOf(mode);
    expect(verdict).toBe("violated");
    expect(missing?.at(-1)?.isWarning).toBe(true);
  },
);

test.each([
  ...["uncaught", "cause", "copied", "rejected", "logged", "handled", "answered"].map((mode) => [
    mode,
    /n1 reads \/etc\/app.conf at needy-server.mjs:\d+.* fails with that error/,
  ]),
  ...["exit", "silent", "test", "forget"].map((mode) => [
    mode,
    /n1 reads \/etc\/app.conf .* may be why .*"\/etc\/app.conf"/,
  ]),
  ["import", /n1 loads "no-such-package" at needy-server.mjs, which is not installed, and fails with that error/],
  ["backup-unsynced", /n1 changes \/var\/lib\/app .* may be why/],
  ["helper-unsynced", /n1 starts the program helper .* may be why/],
  ["many-unsynced", /n1 reads \/etc\/app.d\/100 .* may be why/],
] as [string, RegExp][])("the failure of the mode %s is unknown", async (mode, message) => {
  expect(await runOf(mode)).toMatchObject({ verdict: "unknown", failure: expect.stringMatching(message) });
});

test.each([
  ["addon", /n1 loads a native addon \(.\/fast.node\) at .* fails with that error.*\nn1 does not start/],
  ["deaf", /n1 reads \/etc\/app.conf at .* may be why.*\nn1 is not ready/],
  ["empty", /n1 reads \/etc\/app.conf at .* may be why.*\n.*acknowledged/],
  ["optional-early", /absent: \["git", "\/etc\/app.conf", ".\/fast.node"\].*\n.*TypeError/],
])("the baseline run of the mode %s names its need", async (mode, message) => {
  await expect(runOf(mode)).rejects.toThrow(message);
});

test.each(["uncaught,absent=/etc/app.conf", "backup-unsynced,absent=/var/"])(
  "a declared absence excuses nothing: %s",
  async (settings) => {
    expect(await runOf(settings)).toMatchObject({ verdict: "violated", missing: [] });
  },
);

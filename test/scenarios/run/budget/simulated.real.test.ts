/*
 * Runaway nodes and commands in the simulator.
 */

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { commandsIn } from "../../../../scenarios/plan/plan.ts";
import { symptomsOf } from "../../../../scenarios/verdict/signature/signatures.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { buildMsMax, whyNoGo } from "../../../sim/go/go.ts";
import { whyNotNative } from "../../../sim/linux/native.ts";
import { onlyCrashes, searched } from "../../../sim/targets/folder/folders.ts";
import { folderWith } from "../../../sim/targets/folder/scripts.ts";
import { restart, runaways, targetOf } from "./runaways.ts";

async function runOf(target: string) {
  const guest = await guestOfTarget(target, "wasm");
  assert(guest !== undefined);
  return guestScope.run(subjectOf(guest).planOf(restart(2_000), 1));
}

const [noGo, notNative] = [whyNoGo(), whyNotNative()];

describe.skipIf(noGo)(`as WebAssembly${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test.each([
    ...runaways.filter(([flaw]) => flaw !== "eats"),
    ["selects", "events", 5_000, "too-many-events: a lock or a select"] as const,
  ])("the flaw %s exceeds %s", async (flaw, budget, limit, signature) => {
    const run = await runOf(targetOf(flaw, budget, limit));
    expect(symptomsOf(run)).toEqual([`budgets: ${signature}`]);
    expect(JSON.stringify(run.checks)).toContain(`write limits: { ${budget}: ${4 * limit} }`);
  });

  test("a run keeps the violation that precedes its excess, and repeats exactly", async () => {
    const run = await runOf(targetOf("forgets", "outputMb", 1));
    expect(run.checks.flatMap((it) => (it.verdict === "violated" ? it.name : []))).toEqual(["linearizable", "budgets"]);
    expect((await guestScope.explain(run.plan)).digest).toBe(run.digest);
  });
});

describe.skipIf(notNative)(`natively${notNative ? ` (${notNative})` : ""}`, { timeout: buildMsMax }, () => {
  const check = { eventually_a: "[ -e f ]" };

  test.each([
    ["events=2000", "while :; do [ -e . ]; done", /too-many-events: \w*stat/],
    ["events=2000", "while :; do echo a >>journal; done", /too-many-events: journal/],
    ["events=2000", "dd if=/dev/zero of=/dev/null bs=1M count=500", /too-many-events: read/],
    ["diskMb=5", "for n in $(seq 20); do head -c 1M /dev/zero >t; mv t table; done", /too-much-disk: removed files/],
    ["outputMb=1", "yes again & sleep 9", /too-much-output: again/],
    ["diskMb=5", "head -c 99M /dev/zero >/tmp/big", /too-much-disk: big/],
    ["diskMb=5", "head -c 99M /dev/zero >/dev/shm/big", /too-much-disk: big/],
    ["diskMb=5", "head -c 99M /dev/zero >/notes/big", /too-much-disk: big/],
    ["residentMb=30", `perl -e 'push @all, "x" x 1e6 . $_ for 1..500'`, /too-much-memory: perl/],
    ["residentMb=30", `perl -e '$all = "x" x 9e8'`, /too-much-memory: perl/],
    ["threads=20", `perl -e 'fork or sleep 9, exit for 1..99'`, /too-many-threads: perl/],
  ])("a command exceeds %s with: %s", async (setting, singleton_driver_a, cause) => {
    const { verdict, causes } = await searched(`${folderWith({ ...check, singleton_driver_a })}:${setting}`);
    expect([verdict, causes]).toEqual(["violated", [expect.stringMatching(cause)]]);
  });

  test("the report names a service that floods its log", async () => {
    const files = { ...check, singleton_driver_a: "true", Procfile: "db: yes again" };
    const { finished } = await searched(`${folderWith(files)}:outputMb=1`);
    expect(finished[0]?.result.checks.map(({ detail }) => detail)).toContain(
      `db exceeds the budget of 1 MB of output: it repeats the line "again"; if it needs that much, write outputMb=4 in the folder's file .env`,
    );
  });

  test("the runs with faults keep the large budget that the baseline run has needed", async () => {
    const singleton_driver_a = `perl -e 'vec($heap, 2e8, 8) = 1'; : >g`;
    const folder = folderWith({ ...check, first_a: ": >f", singleton_driver_a });
    const { verdict, finished } = await searched(`${folder}:${onlyCrashes}+powerLoss`);
    expect([verdict, commandsIn(finished.at(-1)?.task.plan ?? expect.unreachable()).largeBudgets]).toEqual([
      "holds",
      ["residentMb"],
    ]);
  });

  test("holes, reserved blocks, removed files, ticks, reserved addresses and shared pages are free", async () => {
    const first_a = [
      "set -e; : >f; truncate -s 1G holes; fallocate -l 1G reserved",
      "for n in 1 2 3; do head -c 3M /dev/zero >old; rm old; sync; done",
      `perl -e '-e ".", select(undef, undef, undef, 0.001) for 1..8000'`,
      `perl -e '$all = "x" x 1e7; fork or sleep 1, exit for 1..9; syscall(9, 0, 2**33, 3, 34, -1, 0); 1 while wait > 0'`,
    ].join("\n");
    const folder = folderWith({ ...check, first_a, singleton_driver_a: ": >g" });
    const except = "except=recovery+powerLoss+failedWrite+failedSync+fullDisk";
    expect(await searched(`${folder}:events=7000,diskMb=5,residentMb=50,${except}`)).toMatchObject({
      verdict: "holds",
    });
  });
});

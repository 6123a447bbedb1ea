/*
 * `simulate` finds the bugs of programs and explains them. campaigns.long.test.ts runs more seeds.
 */
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { readPlan } from "../../../sim/campaign/read-plan.ts";
import { at, simulate } from "../../../sim.ts";
import { cache } from "./cache.ts";
import { election, StaleLeader } from "./election.ts";
import { failureOf, stepsOf } from "./kit.ts";

test("an election without a fence is caught (and explained)", async () => {
  const options = { seeds: 100, faults: ["partitions", "crashes", "pauses"] } as const;
  const failure = await failureOf(options, election({ isFenced: false }));
  const { message, seed, faults, report = "" } = failure;
  expect(failure.cause).toBeInstanceOf(StaleLeader);
  expect(message).toMatch(/^\w+ wrote revision \d+ after .*The shortest plan found .*\nrepeat .*\nreport .*html$/s);
  expect(message).toContain(String.raw`failure.test.ts -t 'an election without a fence is caught \(and explained\)'`);
  expect(stepsOf(failure).length).toBeLessThanOrEqual(10);
  expect(message).toContain('has expired, which deleted "leader"');
  expect(readFileSync(report, "utf8")).toContain("has expired, which deleted");
  expect(() => readPlan(dirname(report))).toThrow("needs its program");

  const kept = { seeds: [seed], faults, shrink: false };
  expect(stepsOf(await failureOf(kept, election({ isFenced: false })))).toEqual(stepsOf(failure));
  const [fenced] = await simulate(kept, election({ isFenced: true }));
  expect(fenced?.result, "leaders").toBeGreaterThan(1);

  vi.stubEnv("FAULTLINE_SEED", /FAULTLINE_SEED=(\S+)/.exec(message)?.[1]);
  onTestFinished(() => void vi.unstubAllEnvs());
  const program = vi.fn(election({ isFenced: false }));
  expect(stepsOf(await failureOf(options, program))).toEqual(stepsOf(failure));
  expect(program).toHaveBeenCalledOnce();
});

test("a cache that misses a compacted watch is caught, and one that reloads survives the same faults", async () => {
  const failure = await failureOf({ seeds: 100, faults: "all" }, cache({ reloads: false }));
  expect(failure.message).toMatch(/^the cache misses jobs.*an operator compacts.*canceled: compacted at revision/s);
  expect(stepsOf(failure).length).toBeLessThanOrEqual(10);
  const [run] = await simulate({ seeds: [failure.seed], faults: failure.faults }, cache({ reloads: true }));
  expect(run?.result, "compacted watches").toBeGreaterThan(0);
});

test("a violated check fails a program that asserts nothing", async () => {
  const faults = [at(1_000).flipValue("n1")];
  const { message } = await failureOf({ faults }, async ({ connect, sleep }) => {
    await new Etcd3(connect()).put("key").value("value");
    await sleep(2_000);
  });
  expect(message).toMatch(/^the check \w+ is violated: .*a bit of a stored value of n1 flips/s);
});

test("a failure that does not repeat names the state of the program", async () => {
  let runs = 0;
  const { message } = await failureOf({}, () => expect(runs++).toBe(1));
  expect(message).toContain("The program keeps state between runs");
});

test("a report that cannot be written does not hide the failure", async () => {
  const { message } = await failureOf({ out: import.meta.filename }, () => Promise.reject(undefined));
  expect(message).toMatch(/^the program threw undefined\n.*without any fault.*report {2}not written: ENOTDIR/s);
});

test("a simulation whose program ends before its first fault has no verdict", async () => {
  const faults = ["criticalMoments"] as const;
  await expect(simulate({ seeds: 2, faults }, ({ sleep }) => sleep(10))).rejects.toThrow("the program must run longer");
});

test("a program that outlasts faults which find nothing to hit passes with a warning", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const options = { seeds: 2, faults: ["processCrashes", "slowClients"], faultsForMs: 500 } as const;
  expect(await simulate(options, ({ sleep }) => sleep(600))).toHaveLength(2);
  expect(write).toHaveBeenCalledWith(expect.stringContaining("warning: no seed made a fault"));
});

/*
 * `simulate` searches the seeds for the bugs of three programs, shrinks them and explains them.
 */
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { readPlan } from "../../../../sim/search/read-plan.ts";
import { simulate } from "../../../../sim.ts";
import { lostJob } from "./bugs/lost-job.ts";
import { cache } from "./cache.ts";
import { election, StaleLeader } from "./election.ts";
import { failureOf, headlineOf, stepsOf } from "./kit.ts";

test("an election without a fence is caught (and explained)", async () => {
  // The rule would first find a stale write whose reply the program never gets, and so cannot check.
  const options = { seeds: 100, faults: ["partitions", "crashes", "pause"], ignore: ["unfenced-write"] } as const;
  const failure = await failureOf(options, election({ isFenced: false }));
  const { message, seed, faults, report = "" } = failure;
  expect(failure.cause).toBeInstanceOf(StaleLeader);
  expect(message).toMatch(
    /^failure {2}\w+ wrote revision \d+ after .*The shortest plan found .*\nrepeat .*\nreport .*html$/s,
  );
  expect(message).toContain(
    String.raw`searches.long.test.ts -t 'an election without a fence is caught \(and explained\)'`,
  );
  expect(stepsOf(failure).length).toBeLessThanOrEqual(10);
  expect(message).toContain('has expired, which deleted "leader"');
  expect(readFileSync(report, "utf8")).toContain("has expired, which deleted");
  expect(() => readPlan(dirname(report))).toThrow("needs its program");

  // Only a failure that was shrunk names the lines of its calls.
  const steps = stepsOf(failure).map((step) => step.replace(/ · in election\.ts:\d+$/, ""));
  const kept = { ...options, seeds: [seed], faults, shrink: false };
  expect(stepsOf(await failureOf(kept, election({ isFenced: false })))).toEqual(steps);
  const [fenced] = await simulate(kept, election({ isFenced: true }));
  expect(fenced?.result, "leaders").toBeGreaterThan(1);

  vi.stubEnv("FAULTLINE_SEED", /FAULTLINE_SEED=(\S+)/.exec(message)?.[1]);
  onTestFinished(() => void vi.unstubAllEnvs());
  const program = vi.fn(election({ isFenced: false }));
  expect(stepsOf(await failureOf(options, program))).toEqual(steps);
  expect(program).toHaveBeenCalledOnce();
});

test("a cache that misses a compacted watch is caught, and one that reloads survives the same faults", async () => {
  const failure = await failureOf({ seeds: 100, faults: "all" }, cache({ reloads: false }));
  expect(failure.message).toMatch(
    /^failure {2}the cache misses jobs.*an operator compacts.*canceled: compacted at revision/s,
  );
  expect(stepsOf(failure).length).toBeLessThanOrEqual(10);
  const [run] = await simulate({ seeds: [failure.seed], faults: failure.faults }, cache({ reloads: true }));
  expect(run?.result, "compacted watches").toBeGreaterThan(0);
});

test("a queue that loses a job is caught and explained, and its repair survives the same faults", async () => {
  const failure = await failureOf({ ...lostJob.options, seeds: 100, faults: "all" }, lostJob.program(false));
  expect(headlineOf(failure)).toMatch(lostJob.error);
  expect(stepsOf(failure)).toContainEqual(expect.stringContaining("is killed"));
  expect(stepsOf(failure).length).toBeLessThan(10);
  await simulate({ ...lostJob.options, seeds: [failure.seed], faults: failure.faults }, lostJob.program(true));
});

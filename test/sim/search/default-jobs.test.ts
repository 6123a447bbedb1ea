import { expect, test } from "vitest";
import { defaultJobs } from "../../../sim/search/default-jobs.ts";

test.each([
  ["no limit", "max 100000\n", 0, 64],
  ["half a CPU", "50000 100000\n", 0, 1],
  ["two and a half CPUs", "250000 100000\n", 0, 3],
  ["2 GiB", "", 2 ** 31, 4],
  ["256 MiB", "", 2 ** 28, 1],
])("the default number of threads on 64 cores fits a container with %s", (_limit, cpuMax, memoryBytes, jobs) => {
  expect(defaultJobs({ cores: 64, cpuMax, memoryBytes })).toBe(jobs);
});

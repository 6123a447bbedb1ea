/*
 * The number of threads that fits this machine or container. `availableParallelism` ignores memory, and in some versions
 * of Node also a container's CPU quota (libuv issue 4146, nodejs/node issue 59200).
 */
import { existsSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { youngGenerationMb } from "./v8-flags.ts";

export interface MachineLimits {
  readonly cores: number;
  /** The content of cgroup v2's cpu.max: a quota or "max", and a period. Empty if there is no such file. */
  readonly cpuMax: string;
  /** 0: no limit. */
  readonly memoryBytes: number;
}

/** A thread needs its young generation, and about as much again for code and long runs. So does the main thread. */
const threadBytes = 2 * youngGenerationMb * 2 ** 20;
const cpuMaxFile = "/sys/fs/cgroup/cpu.max";

const ownLimits = (): MachineLimits => ({
  cores: availableParallelism(),
  cpuMax: existsSync(cpuMaxFile) ? readFileSync(cpuMaxFile, "utf8") : "",
  memoryBytes: process.constrainedMemory() || 0,
});

/** At least 1. */
export function defaultJobs({ cores, cpuMax, memoryBytes } = ownLimits()): number {
  const quota = /^(\d+) (\d+)/.exec(cpuMax);
  const byQuota = quota === null ? cores : Math.ceil(Number(quota[1]) / Number(quota[2]));
  const byMemory = memoryBytes === 0 ? cores : Math.floor(memoryBytes / threadBytes) - 1;
  return Math.max(1, Math.min(cores, byQuota, byMemory));
}

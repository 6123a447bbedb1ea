/*
 * Tunes V8's garbage collector for a process that runs one member. With V8's defaults, a member with 100,000 keys takes
 * 50 MB more memory. The tuning costs about a fifth of the throughput under full load. A size that the operator gives to
 * Node has priority. A member inside another program leaves V8 as it is.
 */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { nodeOptions } from "./backend/heap-limit.ts";

const mib = 1024 * 1024;

/** Growth of the old generation between two full collections. V8 chooses up to 300 %. */
const heapGrowthPercent = 30;
/** Both halves of the young generation. V8 lets them grow to 32 MiB or more within the first seconds of load. */
const youngBytesMin = 8 * mib;
/** With many keys, a larger young generation adds little to the whole. */
const youngShareOfOld = 1 / 4;

/** V8 prints an error for a flag that it does not know, so later releases keep their defaults. */
const nodeMajorMax = 24;

export function tuneV8(): void {
  if (Number.parseInt(process.versions.node, 10) > nodeMajorMax) return;
  if (!/--heap[-_]growing/.test(nodeOptions())) setFlagsFromString(`--heap-growing-percent=${heapGrowthPercent}`);
  if (!/semi[-_]space/.test(nodeOptions())) limitYoungGeneration();
}

/**
 * V8 reads the limit of the young generation only at its own start, but the growth factor at each growth. V8 also shrinks
 * the young generation of an idle process, so the factor must follow the size.
 */
function limitYoungGeneration(): void {
  let factor = 0;
  const adjust = (): void => {
    const spaces = getHeapSpaceStatistics();
    const bytesOf = (name: string): number => spaces.find((space) => space.space_name === name)?.space_size ?? 0;
    const limitBytes = Math.max(youngBytesMin, youngShareOfOld * bytesOf("old_space"));
    const wanted = 2 * bytesOf("new_space") <= limitBytes ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  };
  adjust();
  new PerformanceObserver(adjust).observe({ entryTypes: ["gc"] });
}

/*
 * The flags of /proc/cpuinfo, in which entry points look for `avx` or `sse4_2`. They name only the features of x86-64-v3,
 * so that all processors of that level give equal runs. An older one shows fewer, because cpuid shows the real processor.
 */
import { readFileSync } from "node:fs";

const commonFlags =
  `fpu tsc cx8 cmov mmx fxsr sse sse2 syscall lm pni ssse3 fma cx16 sse4_1 sse4_2 movbe popcnt xsave avx
  f16c lahf_lm abm bmi1 avx2 bmi2`.split(/\s+/);

let shownFlags: string | undefined;

/** Returns the flags for a guest on a computer with that /proc/cpuinfo. */
export function flagsFor(realInfo: string): string {
  const real = new Set(/^flags\s*:(.*)/m.exec(realInfo)?.[1]?.split(" "));
  return commonFlags.filter((flag) => real.has(flag)).join(" ");
}

/** The same for this computer. */
export function processorFlags(): string {
  shownFlags ??= flagsFor(readFileSync("/proc/cpuinfo", "latin1"));
  return shownFlags;
}

/*
 * Reads from Linux how much CPU time a process and its main thread spend on some work.
 */
import { readFileSync } from "node:fs";
import { cpuMs } from "../servers.ts";

export interface CpuTime {
  readonly processUs: number;
  readonly mainThreadUs: number;
}

/** Returns a function that gives the CPU time since this call. */
export function startCpuTimer(pid: number): () => CpuTime {
  const read = (): CpuTime => ({
    processUs: cpuMs({ pid }) * 1_000,
    mainThreadUs: Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1_000,
  });
  const before = read();
  return () => {
    const now = read();
    return { processUs: now.processUs - before.processUs, mainThreadUs: now.mainThreadUs - before.mainThreadUs };
  };
}

/** Of this process and of the children that have ended. Linux counts in hundredths of a second. */
export function cpuS(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").replace(/.*\) /s, "").split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

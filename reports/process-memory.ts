/*
 * Reads how much memory a real process takes, for the budgets of both worlds. Reserved addresses and the pages of real
 * files do not count. Source: proc_pid_status(5) and proc_pid_smaps(5).
 */
import { readFileSync } from "node:fs";
import { bytesPerMb } from "../scenarios/budget/meter.ts";

/** It is cheap, but counts a page in each process that shares it. Returns 0 for a process that has ended. */
export const residentMbOf = (pid: number): number => sumOf(`/proc/${pid}/status`, /^Rss(?:Anon|Shmem):\s+(\d+)/gm) ?? 0;

/** It divides each shared page among its processes, which takes milliseconds for a large one. */
export const proportionalMbOf = (pid: number): number =>
  sumOf(`/proc/${pid}/smaps_rollup`, /^Pss_(?:Anon|Shmem):\s+(\d+)/gm) ?? residentMbOf(pid);

/** Returns undefined if the file or its fields are not available. */
function sumOf(path: string, kibibytes: RegExp): number | undefined {
  try {
    const fields = [...readFileSync(path, "latin1").matchAll(kibibytes)];
    return fields.length === 0 ? undefined : (1_024 * fields.reduce((sum, [, it]) => sum + Number(it), 0)) / bytesPerMb;
  } catch (error) {
    if (["ENOENT", "ESRCH", "EACCES", "EPERM"].includes(Object(error).code)) return undefined;
    throw error;
  }
}

/*
 * Reads from Linux how much CPU time a process and its main thread spend on some work.
 */
import { readdirSync, readFileSync } from "node:fs";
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

/** Of this process and of the children that have ended. */
export const cpuS = (): number => usageOf(process.pid).spentS;

/** Of a process and all its descendants, whether they run or have ended. Undefined if the process is gone. */
export function cpuOfTreeS(rootPid: number): number | undefined {
  const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
  const all = pids.flatMap((pid) => {
    try {
      return [usageOf(pid)];
    } catch (error) {
      // The process has ended since the listing.
      if (/ENOENT|ESRCH/.test(String(error))) return [];
      throw error;
    }
  });
  const totalOf = ({ pid, spentS }: Usage): number =>
    all.filter(({ parentPid }) => parentPid === pid).reduce((sum, child) => sum + totalOf(child), spentS);
  const root = all.find(({ pid }) => pid === rootPid);
  return root && totalOf(root);
}

interface Usage {
  readonly pid: number;
  readonly parentPid: number;
  /** With the children that have ended. */
  readonly spentS: number;
}

/** Linux counts in hundredths of a second. */
function usageOf(pid: number): Usage {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").replace(/.*\) /s, "").split(" ");
  const spentS = fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
  return { pid, parentPid: Number(fields[1]), spentS };
}

/*
 * Reads how much memory a real process takes. Reserved addresses and the pages of real files do not count.
 * Source: proc_pid_status(5) and proc_pid_smaps(5).
 */
import { bytesPerMb } from "./meter.ts";

/** Returns that file of a process in /proc, or undefined if it is not available. */
export type ReadProc = (pid: number, file: string) => string | undefined;

/** Counts a page in each process that shares it, which is cheap. Returns 0 for a process that has ended. */
export const residentMbOf = (pid: number, read: ReadProc): number =>
  sumOf(/^Rss(?:Anon|Shmem):\s+(\d+)/gm, read(pid, "status"));

/** Divides each shared page among its processes, which takes milliseconds for a large one. That needs Linux 5.3. */
export const proportionalMbOf = (pid: number, read: ReadProc): number =>
  sumOf(/^Pss_(?:Anon|Shmem):\s+(\d+)/gm, read(pid, "smaps_rollup")) || residentMbOf(pid, read);

const sumOf = (kibibytes: RegExp, text = ""): number =>
  (1_024 * [...text.matchAll(kibibytes)].reduce((sum, [, it]) => sum + Number(it), 0)) / bytesPerMb;

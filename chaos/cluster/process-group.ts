/*
 * Treats a process group as one process. A script that starts a server without `exec` shares its group with that server,
 * and may end before it.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

const askEveryMs = 10;

/** Returns false if all processes of the group have ended. Signal 0 only asks. */
export function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch (error) {
    // macOS reports EPERM for a group whose processes have ended but were not yet reaped.
    if (error instanceof Error && "code" in error && (error.code === "ESRCH" || error.code === "EPERM")) return false;
    throw error;
  }
}

/** The processes of the group that have not ended. Empty on a system without `/proc`. */
export function processesOf(group: number): number[] {
  if (!hasProcessTable() || !signalGroup(group, 0)) return [];
  const all = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return all.map(Number).filter((pid) => isInGroup(pid, group));
}

/** Resolves when no process of the group is left. */
export async function groupEnded(group: number): Promise<void> {
  while (!hasProcessTable() && signalGroup(group, 0)) await pause(askEveryMs);
  for (let [pid] = processesOf(group); pid !== undefined; [pid] = processesOf(group)) {
    while (isInGroup(pid, group)) await pause(askEveryMs);
  }
}

const hasProcessTable = (): boolean => existsSync("/proc/self/stat");

/**
 * A zombie has ended: in a container without an init process, it stays in its group for ever. Its other threads may
 * still hold ports and locks, however. Source: proc_pid_stat(5).
 */
function isInGroup(pid: number, group: number): boolean {
  const status = readOfProcess(`/proc/${pid}/stat`);
  const fields = status.slice(status.lastIndexOf(")") + 2).split(" ");
  const [state, , ownGroup] = fields;
  const threads = Number(fields[17]);
  return Number(ownGroup) === group && (state !== "Z" || threads > 1);
}

export const readOfProcess = (path: string): string => unlessEnded(() => readFileSync(path, "latin1"), "");

/** Reads below `/proc`. A process or thread can end at any moment, and those of other users may be hidden. */
export function unlessEnded<Result>(read: () => Result, otherwise: Result): Result {
  try {
    return read();
  } catch (error) {
    const code = error instanceof Error && "code" in error ? String(error.code) : "";
    if (["ENOENT", "ESRCH", "EACCES", "EPERM"].includes(code)) return otherwise;
    throw error;
  }
}

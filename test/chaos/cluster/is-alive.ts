import { readFileSync } from "node:fs";

/** A zombie counts as ended: in a container, the first process may never collect it. */
export function isAlive(pid: number | undefined): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false; // No such process.
  }
}

/*
 * Runs commands on the lock with leases.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { builtProgram } from "../../kit/build.ts";

export const example = join(import.meta.dirname, "../../../sim/examples/lease/lock.ts");
export const core = join(import.meta.dirname, "leases/core.mjs");

export const lateWrite = /\(write\(\[\d+,\d+\]\) on "m\d+"\) returns true between the times/;

/** A search uses one thread, and writes to the folder `out`. */
export function faultline(cwd: string, ...words: string[]) {
  const ofSearch = words[0] === "sim" ? ["--jobs", "1", "--drills", "0", "--out", "out"] : [];
  const options = { cwd, encoding: "utf8", timeout: 600_000, killSignal: "SIGKILL" } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [builtProgram, ...words, ...ofSearch], options);
  return { status, text: stdout + stderr };
}

/*
 * Runs commands on store files with a core.
 */
import { spawnSync } from "node:child_process";
import { expect } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

export function faultline(cwd: string, ...words: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [builtProgram, ...words], {
    cwd,
    encoding: "utf8",
    timeout: 120_000,
    killSignal: "SIGKILL",
  });
  return { status, text: stdout + stderr };
}

/** Writes the example of `init --core` to a new folder. */
export function example() {
  const folder = temporaryFolder();
  expect(faultline(folder, "init", "--core", "paxos").status).toBe(0);
  return { folder, search: (...flags: string[]) => faultline(folder, "sim", "--jobs", "1", ...flags) };
}

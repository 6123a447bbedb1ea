/*
 * Compiles the C files of this folder with different flags, and runs them as guests.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach } from "vitest";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { NativeGuest } from "../../../sim/linux/guest.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { whyNotNative } from "./native.ts";

/** Returns a function that makes each build once, and returns its path. Skips the file's tests if guests cannot run. */
export function builds(): (name: string, ...flags: readonly string[]) => string {
  const [reason, folder] = [whyNotNative(), mkdtempSync(join(tmpdir(), "faultline-builds-"))];
  beforeEach(({ skip }) => skip(reason !== undefined, reason));
  afterAll(() => rmSync(folder, { recursive: true }));
  return (name, ...flags) => {
    const [path, source] = [
      join(folder, name + flags.join("").replace(/\W/g, "-")),
      join(import.meta.dirname, `${name}.c`),
    ];
    if (!existsSync(path)) execFileSync("gcc", ["-w", "-pthread", ...flags, "-o", path, source], { stdio: "pipe" });
    return path;
  };
}

/** Runs a command for up to a virtual minute. The outcome also has the number of its calls, and the time of its end. */
export function runGuest(words: readonly string[], seed = 1) {
  const machine = machineWithData();
  let calls = 0;
  const options = { commands: [{ words }], random: new SimRandom(seed), onCall: () => void ++calls };
  const { exitCode, obstacle, lines } = runAlone(machine, (start) => new NativeGuest({ ...start, ...options }), 60_000);
  return { exitCode, obstacle, lines, calls, endMs: machine.timeline.nowMs };
}

/*
 * What gdb reads from the core file of a lone guest.
 */
import { execSync, spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { writeCoreFiles } from "../../../sim/linux/debuggers.ts";
import { NativeGuest, type Start } from "../../../sim/linux/guest.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { builds } from "./builds.ts";

const build = builds();

test("a core file has the stack and the arguments of each thread", ({ skip }) => {
  skip(spawnSync("gdb", ["--version"]).status !== 0, "gdb is not installed (Debian package gdb)");
  let commands: readonly string[] = [];
  const launch = (start: Start): NativeGuest => {
    const guest = new NativeGuest({ ...start, commands: [{ words: [build("loops", "-g"), "none", "4096"] }] });
    start.machine.timeline.later(1_000, () => {
      commands = writeCoreFiles(guest.kernel, temporaryFolder());
    });
    return guest;
  };
  runAlone(machineWithData(), launch, 2_000);
  const stacks = execSync(`${commands[0]} -batch -ex 'thread apply all bt'`, { encoding: "utf8", stdio: "pipe" });
  expect(stacks).toMatch(/ in finish \(delay_us=0x3e8000\).* in main \(count=3,/s);
});

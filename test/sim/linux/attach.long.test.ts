/*
 * A real debugger at the stopped processes of a replay.
 */

import { execSync, spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { faultlineCommand } from "../../../chaos/cluster/programs.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { whyNoRedis } from "../../kit/redis.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { shortPlan, whyNotNative } from "./native.ts";

test("with --attach, a replay leaves stopped processes to gdb, and they end with it", async ({ skip }) => {
  const lacksGdb = spawnSync("gdb", ["--version"]).status !== 0;
  const reason = whyNotNative() ?? whyNoRedis() ?? (lacksGdb ? "gdb is not installed (Debian package gdb)" : undefined);
  skip(reason !== undefined, reason);
  const path = join(temporaryFolder({ "plan.json": serialisePlan(await shortPlan("redis")) }), "plan.json");
  const { command, args } = faultlineCommand("replay", path, "--until-ms", "50", "--debug", "n1", "--attach");
  const replay = spawn(command, args, { stdio: ["ignore", "pipe", "ignore"] });
  onTestFinished(() => void replay.kill("SIGKILL"));
  let gdb = "";
  for await (gdb of createInterface(replay.stdout)) if (gdb.startsWith("  gdb ")) break;
  const stacks = execSync(`${gdb} -batch -ex 'thread apply all bt' -ex 'print (long) dbTotalServerKeyCount()'`, {
    encoding: "utf8",
    stdio: "pipe",
  });
  expect(stacks).toMatch(/bioProcessBackgroundJobs.* in aeMain .*\$1 = [1-9]/s);
  replay.kill("SIGKILL");
  // A process that has ended has no memory, also before init has waited for it.
  const maps = `/proc/${gdb.split(" ").at(-1)}/maps`;
  await expect.poll(() => existsSync(maps) && readFileSync(maps, "utf8")).toBeFalsy();
});

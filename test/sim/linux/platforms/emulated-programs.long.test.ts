/*
 * Runs Debian's servers and runtimes for arm64 in the simulator.
 */
import { join } from "node:path";
import { test } from "vitest";
import { compileCounters } from "./counters.ts";
import { expectPassing, machineMsMax, makeMachine, whyNoMachine } from "./machine.ts";

test("the examples and servers pass on an emulated arm64 machine", { timeout: machineMsMax }, async ({ skip }) => {
  const reason = whyNoMachine("go", "javac");
  skip(reason !== undefined, reason);
  const machine = await makeMachine(["git", "redis-server", "postgresql", "python3", "default-jre-headless"]);
  compileCounters(join(machine, "root/counters"), "arm64");
  await expectPassing(
    machine,
    ["test/sim/linux/platforms/programs.long.test.ts"],
    "export FAULTLINE_COUNTERS=/counters",
  );
});

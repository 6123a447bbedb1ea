/*
 * Runs servers in Node, Go and Java for arm64 in the simulator.
 */
import { join } from "node:path";
import { test } from "vitest";
import { compileCounters } from "./counters.ts";
import { expectPassing, machineMsMax, makeMachine, whyNoMachine } from "./machine.ts";

test("servers in three languages pass on an emulated arm64 machine", { timeout: machineMsMax }, async ({ skip }) => {
  const reason = whyNoMachine("go", "javac");
  skip(reason !== undefined, reason);
  const machine = await makeMachine(["default-jre-headless"]);
  compileCounters(join(machine, "root/counters"), "arm64");
  await expectPassing(
    machine,
    ["test/sim/linux/platforms/languages.long.test.ts"],
    "export FAULTLINE_COUNTERS=/counters",
  );
});

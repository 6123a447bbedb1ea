/*
 * Runs the examples and Debian's servers for arm64 in the simulator.
 */
import { test } from "vitest";
import { expectPassing, machineMsMax, makeMachine, whyNoMachine } from "./machine.ts";

test("the examples and servers pass on an emulated arm64 machine", { timeout: machineMsMax }, async ({ skip }) => {
  const reason = whyNoMachine();
  skip(reason !== undefined, reason);
  const machine = await makeMachine(["git", "redis-server", "postgresql", "python3"]);
  await expectPassing(machine, ["test/sim/linux/platforms/programs.long.test.ts"]);
});

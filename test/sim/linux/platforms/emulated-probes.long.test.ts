/*
 * Compares native guests with a real kernel for arm64, and runs whole commands on it.
 */
import { test } from "vitest";
import { expectPassing, machineMsMax, makeMachine, whyNoMachine } from "./machine.ts";

const probes = ["guests", "calls", "sockets", "disk", "arm64", "arm64-effects", "processor", "container"].map(
  (name) => `test/sim/linux/${name}.real.test.ts`,
);
const files = [...probes, "test/sim/linux/platforms/commands.long.test.ts"];

test("the probes and a crash test pass on an emulated arm64 machine", { timeout: machineMsMax }, async ({ skip }) => {
  const reason = whyNoMachine();
  skip(reason !== undefined, reason);
  await expectPassing(await makeMachine(["bsdutils", "procps", "perl-base"]), files);
});

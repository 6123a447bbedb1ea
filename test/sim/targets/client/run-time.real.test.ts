/*
 * Virtual time beside a shell command, which runs in real time.
 */

import { afterEach, expect, test, vi } from "vitest";
import { coreTarget } from "../../../../scenarios/plan/plan.ts";
import { VirtualRunTime } from "../../../../sim/targets/client/virtual/run-time.ts";
import { Stage } from "../../../../sim/targets/client/virtual/stage.ts";
import { putsPlan } from "../etcd/puts-plan.ts";

afterEach(() => vi.restoreAllMocks());

test("a shell command is served although the simulation is slower than real time", async () => {
  const plan = { ...putsPlan([], []), target: coreTarget };
  const stage = new Stage({ ...plan, clients: [] }, { version: "3.6.0", storageVersion: "3.6.0" });
  const time = new VirtualRunTime(stage);
  let delayMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => 2 * stage.cluster.nowMs() + delayMs);
  time.admit(stage.cluster.connect("operator"), "real");
  delayMs = 1;
  let isServed = false;
  setTimeout(() => {
    isServed = true;
  }, 0);
  await time.until(() => isServed, 10_000);
  expect(isServed).toBe(true);
});

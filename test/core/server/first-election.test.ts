/*
 * When a sole voter elects itself: at once, or after an election timeout.
 */
import { expect, test } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";

test("a sole voter leads after its first tick, or after one to two election timeouts if soleVoterAtOnce is off", () => {
  const hasty = new TestCluster({ size: 1 });
  hasty.pass(hasty.config.tickMs);
  expect(hasty.member(1).running.raft.role).toBe("leader");
  const patient = new TestCluster({ size: 1, config: { soleVoterAtOnce: false } });
  const { tickMs, electionTicks } = patient.config;
  patient.pass((electionTicks - 1) * tickMs);
  expect(patient.member(1).running.raft.role).toBe("follower");
  patient.pass((electionTicks + 1) * tickMs);
  expect(patient.member(1).running.raft.role).toBe("leader");
});

/*
 * The simulator reports a message that its encoding changes, even if the message is rare or its digest stays the same.
 */
import { expect, test } from "vitest";
import { leaseIdOf, memberIdOf, type PeerMessage, startMember } from "../../../../core/index.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { changedField, MessageSample, roundTrip } from "../../../../sim/scopes/cluster/codec-round-trip.ts";
import { World } from "../../../../sim/scopes/cluster/world.ts";
import { quietPlan } from "./quiet-plan.ts";

test("a field that is lost in a rare message is reported by name within six seeds", () => {
  const plan = quietPlan([at(1_500).transferLeader("follower")]);
  const recode = (message: PeerMessage) =>
    roundTrip(message.type === "vote" ? { ...message, transfer: false } : message);
  const reports = [1, 2, 3, 4, 5, 6].map((seed) => {
    const world = new World({ ...plan, seed }, { startMember, recode, recodeEvery: 1_000_000 });
    world.run(3_000);
    return world.broken;
  });
  expect(reports).toContainEqual({ rule: "message-bytes", text: expect.stringContaining('"transfer"') });
});

test("a sample of every message leaves out none, neither early nor late", () => {
  const sample = new MessageSample({ every: 1, seed: 7 });
  const message: PeerMessage = { type: "memberRemoved", from: memberIdOf(1n), to: memberIdOf(2n) };
  expect(Array.from({ length: 100 }, () => sample.selects(message))).not.toContain(false);
});

test("ids with the same bits and another sign differ", () => {
  const address = { from: memberIdOf(1n), to: memberIdOf(2n), incarnation: 1, callId: 1 };
  const renewal = (id: bigint): PeerMessage => ({ type: "leaseRenew", ...address, leaseId: leaseIdOf(id) });
  expect(changedField(renewal(-1n), renewal(-1n))).toBeUndefined();
  expect(changedField(renewal(-1n), renewal(2n ** 64n - 1n))).toBe("leaseId");
});

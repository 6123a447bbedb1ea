/*
 * The simulator reports a message that its encoding changes, even if the message is rare or its digest stays the same.
 */
import { expect, test } from "vitest";
import { leaseIdOf, memberIdOf, type PeerMessage, startMember } from "../../core/index.ts";
import { at } from "../../scenarios/timeline.ts";
import { changedField, roundTrip } from "../../sim/codec-round-trip.ts";
import { World } from "../../sim/world.ts";
import { quietPlan } from "./quiet-plan.ts";

test("a field that is lost in a rare message is reported by name", () => {
  const plan = quietPlan([at(1_500).transferLeader("follower")]);
  const recode = (message: PeerMessage) =>
    roundTrip(message.type === "vote" ? { ...message, transfer: false } : message);
  const world = new World(plan, { startMember, recode, recodeEvery: 1_000_000 });
  world.run(3_000);
  expect(world.broken).toMatchObject({ rule: "message-bytes", text: expect.stringContaining('"transfer"') });
});

test("ids with the same bits and another sign differ", () => {
  const address = { from: memberIdOf(1n), to: memberIdOf(2n), incarnation: 1, callId: 1 };
  const renewal = (id: bigint): PeerMessage => ({ type: "leaseRenew", ...address, leaseId: leaseIdOf(id) });
  expect(changedField(renewal(-1n), renewal(-1n))).toBeUndefined();
  expect(changedField(renewal(-1n), renewal(2n ** 64n - 1n))).toBe("leaseId");
});

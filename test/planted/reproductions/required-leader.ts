/*
 * Before the first election, a member refuses even a serializable read if its client requires a leader.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const member = cluster.member(1);
  const requestId = cluster.submit(member, rangeOf("k", undefined, { serializable: true }), true);
  expect(cluster.reply(member, requestId)).toEqual({ ok: false, refusal: "noLeader" });
}

/*
 * Three voters that have started, and have been connected for long enough, accept a fourth.
 */
import { expect } from "vitest";
import { memberIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  cluster.elect();
  cluster.connect();
  cluster.pass(6_000);
  const voter = { memberId: memberIdOf(4n), peerUrls: ["http://voter:1"], isLearner: false };
  expect(cluster.call(cluster.leader, { type: "memberAdd", ...voter })).toMatchObject({ ok: true });
}

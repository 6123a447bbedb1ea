/*
 * A client may revoke a lease and grant its id again. The leader's entries for the old lease must not affect the new one.
 */
import { expect, test } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import type { Request } from "../../../core/request.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted } from "../../kit/requests.ts";

const leaseId = leaseIdOf(7n);
const revoke: Request = { type: "leaseRevoke", leaseId };
const grant = (ttlSeconds: number): Request => ({ type: "leaseGrant", leaseId, ttlSeconds });

/** A cluster with one lease, whose disks have stopped. */
function stalledCluster(ttlSeconds: number): TestCluster {
  const cluster = new TestCluster({ size: 3, config: { leaseCheckpoints: true, leaseCheckpointMs: 5_000 } });
  accepted(cluster.call(cluster.elect(), grant(ttlSeconds)));
  for (const each of cluster.members) each.holdsWrites = true;
  return cluster;
}

function resumeDisks(cluster: TestCluster): void {
  for (const each of cluster.members) {
    while (each.writes.length > 0) cluster.finishWrite(each);
    each.holdsWrites = false;
  }
}

function secondsLeft(cluster: TestCluster): number {
  const answer = accepted(cluster.call(cluster.leader, { type: "leaseTimeToLive", leaseId, keys: false }));
  if (answer.type !== "leaseTimeToLive") throw new Error(answer.type);
  return answer.ttlSeconds;
}

test("the expiry of a lease does not revoke the next lease with its id", () => {
  const cluster = stalledCluster(2);
  cluster.submitAll(cluster.leader, [revoke, grant(60)]);
  cluster.pass(3_000);
  resumeDisks(cluster);
  expect(secondsLeft(cluster)).toBe(59);
});

test("a repeated expiry does not revoke the next lease with its id", () => {
  const cluster = stalledCluster(2);
  cluster.pass(3_000);
  cluster.submit(cluster.leader, grant(60));
  cluster.pass(3_500);
  resumeDisks(cluster);
  expect(secondsLeft(cluster)).toBe(59);
});

test("the checkpoint of a lease does not shorten the next lease with its id", () => {
  const cluster = stalledCluster(10);
  cluster.submitAll(cluster.leader, [revoke, grant(60)]);
  cluster.pass(6_000);
  resumeDisks(cluster);
  cluster.stop(cluster.leader);
  cluster.elect();
  expect(secondsLeft(cluster)).toBeGreaterThanOrEqual(59);
});

test("a grant of an id that is in use does not delay the expiry", () => {
  const cluster = stalledCluster(2);
  cluster.submit(cluster.leader, grant(60));
  cluster.pass(3_000);
  resumeDisks(cluster);
  expect(secondsLeft(cluster)).toBe(-1);
});

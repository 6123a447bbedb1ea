/*
 * A voter learns of a term from a candidate that it refuses, and then votes for another one. That vote must survive a
 * restart.
 */
import { expect } from "vitest";
import { indexOf, memberIdOf, termOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  cluster.elect();
  const voter = cluster.member(1);
  voter.isCutOff = true;
  const { id: to, term: lastTerm, lastIndex } = voter.running.raft;
  const request = { type: "vote", to, term: termOf(lastTerm + 1), lastTerm, transfer: true } as const;
  cluster.receive(voter, { ...request, from: memberIdOf(2n), lastIndex: indexOf(0) });
  cluster.receive(voter, { ...request, from: memberIdOf(3n), lastIndex });
  cluster.stop(voter);
  cluster.start(voter);
  expect(voter.running.raft.votedFor).toBe(3n);
}

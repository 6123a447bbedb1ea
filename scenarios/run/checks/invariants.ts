/*
 * The checks `raft` and `own-invariants`, which look at the states that the nodes show. ../../invariants/ does their work.
 */
import type { NodeCheck } from "./row.ts";

const raftRules = {
  "term-fell": "The term of a running node never falls.",
  "term-not-durable": "A node keeps its term across a restart.",
  "voted-twice": "A running node keeps its vote within a term.",
  "vote-not-durable": "A node keeps its vote across a restart.",
  "two-leaders": "A term has one leader.",
  "elected-without-quorum": "A majority has stored its vote for a leader.",
  "leader-incomplete": "A new leader has all entries that were committed in earlier terms.",
  "commit-without-quorum": "A majority has stored a committed entry.",
  "committed-differs": "All nodes commit the same entry at an index.",
  "log-term-fell": "The terms never fall within one log, also from a snapshot to the entries after it.",
  "committed-entry-removed": "A running node keeps the committed entries that it has stored.",
  "committed-entry-lost": "A node keeps those entries across a restart.",
  "electable-without-entry": "No node that lacks a committed entry can win an election.",
  "state-differs": "All nodes have the same hash after the same entry.",
} as const;

export type RaftRule = keyof typeof raftRules;

/** Each rule is a part of it. */
export const raft: NodeCheck<"raft"> = {
  name: "raft",
  meaning: "The states that the nodes show keep the safety rules of Raft, if the store file promises that.",
  parts: raftRules,
  needs: ["raft"],
  isOfServer: true,
  begin: (run) => run.raft,
};

export const invariants: NodeCheck<"invariants"> = {
  name: "own-invariants",
  meaning: "The states that the nodes show keep the invariants of the store file.",
  needs: ["invariants"],
  isOfServer: true,
  begin: (run) => run.invariants,
};

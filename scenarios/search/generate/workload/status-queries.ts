/*
 * Queries of operators and their tools: hashes, members, leases, alarms and users. Also physical compactions, which
 * return only after the old revisions are removed.
 */

import { statusTopics } from "../../../history/history.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { type OperationSource, statelessSource } from "./source.ts";

export const statusQueries = (weight: number): OperationSource =>
  statelessSource("upkeep", weight, ({ random }) => {
    if (withProbability(random, 30)) return { op: "hashKv", revision: 0 };
    if (withProbability(random, 10))
      return { op: "compact", revisionBack: between(random, { min: 0, max: 100 }), physical: true };
    return { op: "look", at: oneOf(random, statusTopics) };
  });

/*
 * Says how a correct server can break a rule of the promise `raft`: its node shows too little, or shows it too early.
 */

import type { RaftRule } from "../../checks/invariants.ts";
import type { Shown } from "./shown.ts";

const ofRestarts: readonly RaftRule[] = ["term-not-durable", "vote-not-durable", "committed-entry-lost"];
const ofMajorities: readonly RaftRule[] = [
  "elected-without-quorum",
  "commit-without-quorum",
  "electable-without-entry",
];

/** Returns undefined if no field that the state lacks could explain the violation. @param now the state that broke the rule */
export function remedyOf(rule: RaftRule, { stored, configuration }: Shown): string | undefined {
  const isOfRestart = ofRestarts.includes(rule);
  const isOfMajority = ofMajorities.includes(rule);
  const remedies = [
    stored === undefined &&
      (isOfRestart || rule === "electable-without-entry") &&
      "if its term, vote or log can be unsynced when it shows a state, add stored: { term, vote, lastIndex }",
    isOfRestart && "if the node is still loading its files, show no state until it is done",
    (isOfMajority || isOfRestart) &&
      configuration === undefined &&
      "if the cluster has learners or changes its members, add voters",
    isOfMajority && configuration?.halves.length === 1 && "if it uses joint consensus, add outgoingVoters",
    isOfMajority && stored !== undefined && "stored must include a write before the node acknowledges it",
    (rule === "term-fell" || rule === "voted-twice") && "term and vote must not include a pre-vote",
    rule === "log-term-fell" &&
      "while the node installs a snapshot, show no state until it has removed the old entries",
    rule === "state-differs" && "hash must depend only on the entries up to applied, also after a snapshot",
  ].filter((text) => text !== false);
  return remedies.length === 0
    ? undefined
    : `if the server is correct, change the state that it shows: ${remedies.join("; ")}`;
}

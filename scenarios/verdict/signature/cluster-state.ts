/*
 * The state in which a run has left an operator's cluster gives its headline. A wiped cluster also gives wrong revisions
 * and misses events, but the operator must first hear that the data is gone.
 */
import { procedureEvent } from "../../history/procedure.ts";
import type { Evidence } from "./store-findings.ts";

const checksOfState = [procedureEvent, "cluster-health"];
const checksOfService = ["progress", "failover-limit"];
const checksOfData = [
  "linearizable",
  "durable",
  "convergence",
  "replicas",
  "serializable",
  "watch",
  "leases",
  "final-reads",
];

/** By rule: the checks that such a state violates too. */
const explainedChecks = new Map([
  ["data-lost", checksOfData],
  ["cluster-split", checksOfData],
  ["cluster-replaced", checksOfData],
  ["alarm-raised", checksOfService],
  ["put-fails", checksOfService],
  ["tolerance-fell", []],
]);

export const isOfClusterState = ({ check, violation }: Evidence): boolean =>
  checksOfState.includes(check) && explainedChecks.has(violation.rule);

export const stateExplains = ({ violation }: Evidence, { check }: Evidence): boolean =>
  explainedChecks.get(violation.rule)?.includes(check) === true;

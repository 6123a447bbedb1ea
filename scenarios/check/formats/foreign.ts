/*
 * Converts operations of other formats to history events: one register or map, no members, mostly no revisions. Values
 * that a format does not record are `unreported` and never compared.
 */
import type { HistoryEvent, Operation, OperationAnswer } from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";

export { compareAndSetAnswer, foundAnswer } from "../../workload/registers/calls.ts";

export const foreignMeta = (target: string, startRevision: number): HistoryEvent => ({
  type: "meta",
  format: 1,
  scenario: "",
  seed: 0,
  world: "real",
  target,
  members: [],
  startRevision,
});

export const foreignCall = (id: number, client: number, operation: Operation): HistoryEvent => ({
  type: "call",
  id,
  client,
  atMs: 0,
  member: "",
  operation,
});

export const foreignAnswer = (
  id: number,
  client: number,
  answer: OperationAnswer,
  revision: number = unreported,
): HistoryEvent => ({ type: "return", id, client, atMs: 0, outcome: "ok", revision, raftTerm: 0, answer });

export const foreignFailure = (
  id: number,
  client: number,
  outcome: "failed" | "unknown",
  error: string,
): HistoryEvent => ({ type: "return", id, client, atMs: 0, outcome, error });

/** Writes the key only if it has the expected value, or only if it is absent when `expected` is undefined. */
export const compareAndSet = (key: string, expected: string | undefined, value: string): Operation => ({
  op: "txn",
  compares: [
    expected === undefined
      ? { target: "version", result: "equal", key, operand: 0 }
      : { target: "value", result: "equal", key, operand: expected },
  ],
  success: [{ op: "put", key, value }],
  failure: [],
});

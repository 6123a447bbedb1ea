/*
 * Converts operations of other formats to history events: one register or map, no members, mostly no revisions. Values
 * that a format does not record are `unreported` and never compared.
 */
import type { HistoryEvent, HistoryMeta, Operation, OperationAnswer } from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";

export { compareAndSetAnswer, foundAnswer } from "../../workloads/registers/calls.ts";

export const foreignMeta = (target: string, startRevision: number): HistoryMeta => ({
  type: "meta",
  format: 1,
  scenario: "",
  seed: 0,
  world: "real",
  target,
  members: [],
  startRevision,
});

/** An event with its time in the unit of its file. */
export interface TimedEvent {
  readonly time: number;
  readonly event: HistoryEvent;
}

/** Sorts the events, and numbers their times in place. Calls come before returns of the same time, so that they are concurrent. */
export function inOwnTimes(meta: HistoryMeta, timed: TimedEvent[]): [HistoryMeta, ...HistoryEvent[]] {
  const rankOf = ({ type }: HistoryEvent): number => (type === "call" ? 0 : 1);
  const ownTimes: number[] = [];
  const events = timed
    .sort((a, b) => a.time - b.time || rankOf(a.event) - rankOf(b.event))
    .map(({ time, event }) => {
      if (time !== ownTimes.at(-1)) ownTimes.push(time);
      // A copy of each event would double the memory of the history.
      return Object.assign(event, { atMs: ownTimes.length - 1 });
    });
  return [{ ...meta, ownTimes }, ...events];
}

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

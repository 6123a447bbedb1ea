/*
 * Bounds the messages of a user's nodes that a result keeps. Its report chooses among them.
 */

import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";

/** Each takes about 600 bytes in the directory of the run. */
const messagesMax = 4_000;
const momentsMax = 100;

/**
 * Returns the numbers of the messages between two nodes. Of a long run, they are those nearest in time to its violations.
 * The history has the calls of the clients.
 */
export function keptMessagesOf(
  trace: readonly TraceEvent[],
  { checks, history }: Pick<RunResult, "checks" | "history">,
  nodes: readonly string[],
): ReadonlySet<number | undefined> {
  const violations = checks.flatMap((check) => check.violations.slice(0, 1));
  const calls = new Set(violations.flatMap((it) => [...it.calls.slice(-12), it.handledCall, it.losses?.lastCall]));
  const momentsMs = [
    ...violations.flatMap(({ atMs, endedAtMs }) => atMs ?? endedAtMs ?? []),
    ...history.flatMap((event) => ("id" in event && calls.has(event.id) ? event.atMs : [])),
  ].slice(0, momentsMax);
  if (momentsMs.length === 0) momentsMs.push(trace.at(-1)?.atMs ?? 0);
  const sent = trace
    .filter(({ kind, isOfUser }) => isOfUser && kind === "send")
    .filter(({ lane, to = lane }) => lane !== to && nodes.includes(lane) && nodes.includes(to))
    .map(({ message, atMs = 0 }) => ({ message, offMs: Math.min(...momentsMs.map((ms) => Math.abs(ms - atMs))) }));
  const nearest = sent.sort((a, b) => a.offMs - b.offMs).slice(0, messagesMax);
  return new Set(nearest.map(({ message }) => message));
}

/*
 * The calls of a store that fail in a run without faults, or after all faults have ended. Correct servers refuse calls
 * too, so an error is a doubt only if none of these explains it:
 * - The file knows it as a refusal (`isNotDone`), or it is a timeout, which the limits judge.
 * - The node starts or does not lead: such a call has not succeeded there both before and after it.
 * - A conflict: another call for its key was in progress.
 * - An election: the cluster has several nodes, and that node has recovered from errors only once or twice.
 * - The end of a fault: each connection in a client's pool can fail once, so up to ten recoveries are explained then.
 */

import type { CallEvent, HistoryEvent, Operation, ReturnEvent } from "../../../history/history.ts";
import { doubtOfError } from "../../../run/excuses/allowed-errors.ts";
import type { Untested } from "../../../verdict/untested.ts";
import { workloadMethods } from "../../../workloads/index.ts";
import { disturbs } from "../wrong-results.ts";

interface Call {
  readonly event: CallEvent;
  readonly end: ReturnEvent | undefined;
}

interface FailedCall extends Call {
  readonly method: string;
  readonly message: string;
}

const electionsMax = 2;
const aftermathMax = 10;
const doubtsMax = 3;
const timeout = /time(?:d? ?|-)out|deadline/i;

/** @param isTold whether another finding has this message */
export function unprovokedErrors(
  history: readonly HistoryEvent[],
  nodes: number,
  isTold: (message: string) => boolean,
): Untested[] {
  const hasFaults = history.some(disturbs);
  const calls = callsIn(hasFaults ? afterHealing(history) : loadOf(history));
  const explainedMax = hasFaults ? aftermathMax : nodes > 1 ? electionsMax : 0;
  const when = hasFaults ? "after all faults have ended" : "in a run without faults";
  const byKind = Map.groupBy(calls, ({ event }) => `${event.member} ${event.operation.op}`);
  const failed = [...byKind.values()].flatMap((own) => {
    const outages = outagesIn(own)
      .map((outage) => outage.flatMap(asFailed).filter((it) => !isTold(it.message) && !mayConflict(it, calls)))
      .filter(({ length }) => length > 0);
    return outages.length <= explainedMax ? [] : outages.flat();
  });
  const doubts = failed.map(({ event: { id, member, atMs }, method, message }) =>
    doubtOfError(method, message, `call ${id} at ${member} fails at ${Math.round(atMs)} ms, ${when}`),
  );
  return [...Map.groupBy(doubts, ({ name }) => name).values()].slice(0, doubtsMax).flatMap((same) => same.slice(0, 1));
}

/** The checks that follow the load make faults that no history has. */
function loadOf(history: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const endAt = history.findIndex((it) => it.type === "phase" && it.phase !== "safety");
  return endAt < 0 ? history : history.slice(0, endAt);
}

function afterHealing(history: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const healedAt = history.findLastIndex((it) => it.type === "fault" && it.fault === "healAll");
  const rest = healedAt < 0 ? [] : history.slice(healedAt);
  const endAt = rest.findIndex(disturbs);
  return endAt < 0 ? rest : rest.slice(0, endAt);
}

function callsIn(load: readonly HistoryEvent[]): Call[] {
  const ends = new Map(load.flatMap((it) => (it.type === "return" ? [[it.id, it] as const] : [])));
  return load.flatMap((event) => (event.type === "call" ? { event, end: ends.get(event.id) } : []));
}

/** Returns each series of calls without success that lies between two successful ones. */
function outagesIn(calls: readonly Call[]): Call[][] {
  const successes = calls.flatMap(({ end }, at) => (end?.outcome === "ok" ? at : []));
  return successes.slice(1).map((next, at) => calls.slice((successes[at] ?? next) + 1, next));
}

/** The error of a function of the file begins with its name. */
function asFailed(call: Call): FailedCall | [] {
  const error = call.end?.outcome === "unknown" ? call.end.error : "";
  const method = workloadMethods.find((name) => error.startsWith(`${name}: `));
  if (method === undefined || timeout.test(error)) return [];
  return { ...call, method, message: error.slice(`${method}: `.length) };
}

/** Undefined: the call can concern any key. */
function keyOf(operation: Operation): unknown {
  if (operation.op === "txn") return operation.compares[0]?.key;
  return "key" in operation ? operation.key : undefined;
}

function mayConflict(call: Call, calls: readonly Call[]): boolean {
  const key = keyOf(call.event.operation);
  const beginsBeforeEnd = (first: Call, { end }: Call): boolean => end === undefined || first.event.atMs <= end.atMs;
  return calls.some(
    (other) =>
      other.event !== call.event &&
      beginsBeforeEnd(other, call) &&
      beginsBeforeEnd(call, other) &&
      (key === undefined || (keyOf(other.event.operation) ?? key) === key),
  );
}

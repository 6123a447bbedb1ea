/*
 * Lists what a history lacks and what therefore stays unchecked, so that a user does not read too much into "holds".
 */
import type { HistoryEvent } from "../../history/history.ts";
import { never, unreported } from "../../history/operations.ts";
import type { SetHistory } from "../order/sets.ts";
import type { FormatName, ParsedHistory } from "./format.ts";

const noRevisions = "revisions: only values are compared";
const noWatches = "watches: the delivery of events is not checked";

/** Each text has the form "what: consequence". */
export function missingIn(parsed: ParsedHistory, format: FormatName): string[] {
  if (parsed.type === "events") return missingInEvents(parsed.events, format);
  const unread = parsed.type === "sets" ? parsed.sets.reduce((sum, set) => sum + unreadAdds(set), 0) : 0;
  return [
    ...openCalls(parsed.open),
    ...when(unread > 0, `a read after ${unread} acknowledged adds: their loss would not be detected`),
    noRevisions,
    noWatches,
  ];
}

function missingInEvents(events: readonly HistoryEvent[], format: FormatName): string[] {
  const returns = events.filter((event) => event.type === "return");
  const operations = events.flatMap((event) => (event.type === "call" ? [event.operation.op] : []));
  const hasAnswerWithoutRevision = returns.some((event) => event.outcome === "ok" && event.revision === unreported);
  const isReport = format === "etcd-robustness";
  const phases = events.flatMap((event) => (event.type === "phase" ? [event.phase] : []));
  return [
    ...when(
      phases.length > 0 && !phases.includes("final"),
      "the final phase: the run ended early or the file is truncated, so lost writes may stay undetected",
    ),
    // kv-jsonl records an unknown outcome as a call without a return.
    ...openCalls(format === "kv-jsonl" ? 0 : operations.length - returns.length),
    ...when(hasAnswerWithoutRevision, noRevisions),
    ...when(!events.some(({ type }) => type === "watchOpen"), noWatches),
    ...when(isReport && operations.includes("leaseGrant"), "times to live: a lease may expire at any time"),
    ...when(isReport && operations.includes("compact"), "revisions of compactions: a compacted read may succeed"),
    ...when(!events.some(({ type }) => type === "replica"), "final hashes of the members: replicas are not compared"),
  ];
}

const when = (condition: boolean, text: string): string[] => (condition ? [text] : []);

const openCalls = (count: number): string[] =>
  when(count > 0, `the returns of ${count} calls: their outcomes count as unknown, and the file may be truncated`);

const unreadAdds = ({ adds, reads }: SetHistory): number =>
  adds.filter(({ ret }) => ret !== never && ret > (reads.at(-1)?.call ?? -1)).length;

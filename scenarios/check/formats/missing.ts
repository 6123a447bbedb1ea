/*
 * Lists what a history lacks and what therefore stays unchecked, so that a user does not read too much into "holds".
 */
import { counted } from "../../../core/text.ts";
import { allowsEarlyProgress, type HistoryEvent } from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";
import type { JepsenHistory } from "../jepsen/jepsen.ts";
import { unreadAddsOf } from "../jepsen/sets.ts";
import { readTestOf } from "../jepsen/workload.ts";
import type { FormatName, ParsedHistory } from "./format.ts";

const noRevisions = "revisions: only values are compared";
const noWatches = "watches: the delivery of events is not checked";

/** Each text has the form "what: consequence". */
export function missingIn(parsed: ParsedHistory, format: FormatName): string[] {
  if (format === "calls") return missingLineEnd(parsed.openLine);
  return parsed.type === "events"
    ? [...missingInEvents(parsed.events, format), ...(parsed.lacks ?? [])]
    : missingInJepsen(parsed);
}

/** What the checks of these workloads cannot see. */
const limits: { readonly [workload: string]: readonly string[] } = {
  "list-append": [],
  "rw-register": [],
  bank: ["the order of transfers: the loss of a whole transfer stays undetected"],
  counter: [],
  "eventual-counter": [],
  mutex: [],
};

function missingInJepsen({ calls, workload, openLine }: JepsenHistory): string[] {
  const open = [...missingLineEnd(openLine), ...openCalls(calls.count((index) => calls.outcome(index) === "open"))];
  const own = limits[workload];
  if (own) return [...open, ...when(calls.hasOnlyReturns, "the times of calls: real time is not checked"), ...own];
  const unread = workload === "set" || workload === "eventual-set" ? unreadAddsOf(calls) : 0;
  const isRead = readTestOf(calls);
  const lacks = (reads: boolean): boolean =>
    calls.find((index) => calls.outcome(index) === "ok" && isRead(index) === reads) === undefined;
  return [
    ...open,
    ...when(unread > 0, `a read after ${counted(unread, "acknowledged add")}: their loss would not be detected`),
    ...when(unread === 0 && lacks(true), "answered reads: the loss of a write may stay undetected"),
    ...when(lacks(false), "acknowledged writes: no read could be stale"),
  ];
}

function missingInEvents(events: readonly HistoryEvent[], format: FormatName): string[] {
  /** The types of events, operations and phases that occur. */
  const has = new Set<string>();
  let [open, hasAnswerWithoutRevision] = [0, false];
  for (const event of events) {
    if (event.type === "return") {
      open--;
      hasAnswerWithoutRevision ||= event.outcome === "ok" && event.revision === unreported;
    } else if (event.type === "call") {
      open++;
      if (format === "etcd-robustness") has.add(event.operation.op);
    } else has.add(event.type);
    if (event.type === "phase") has.add(event.phase);
  }
  return [
    ...when(
      has.has("phase") && !has.has("final"),
      "the final phase: the run ended early or the file is truncated, so lost writes may stay undetected",
    ),
    // kv-jsonl records an unknown outcome as a call without a return.
    ...openCalls(format === "kv-jsonl" ? 0 : open),
    ...when(hasAnswerWithoutRevision, noRevisions),
    ...when(!has.has("watchOpen"), noWatches),
    ...when(
      has.has("watchAsk") && allowsEarlyProgress(events.find((event) => event.type === "meta")),
      "a promise of later releases: this one reported progress before the start of a watch, so that rule is not checked",
    ),
    ...when(has.has("leaseGrant"), "times to live: a lease may expire at any time"),
    ...when(has.has("compact"), "revisions of compactions: a compacted read may succeed"),
    ...when(!has.has("replica"), "final hashes of the members: replicas are not compared"),
  ];
}

const when = (condition: boolean, text: string): string[] => (condition ? [text] : []);

const missingLineEnd = (line: number | undefined): string[] =>
  when(
    line !== undefined,
    `a line end after line ${line}: if the file is truncated, the value in that line may be incomplete`,
  );

const openCalls = (count: number): string[] =>
  when(
    count > 0,
    `${count === 1 ? "the return of 1 call: its outcome counts" : `the returns of ${count} calls: their outcomes count`} as unknown, and the file may be truncated`,
  );

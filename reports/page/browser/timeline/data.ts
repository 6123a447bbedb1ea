/*
 * The data of the page: gives names to the columns of the timeline's rows. All other
 * modules read these objects.
 */
import { firstIndex } from "../../../../scenarios/binary-search.ts";
import type {
  ClientLane,
  OperationRow,
  OutcomeNumber,
  ReplyMark,
  Timeline,
  WatchLane,
  WatchRow,
} from "../../../explain/history/timeline.ts";

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}
/** What a client does at a member for some time: a call or a watch. */
export interface Activity extends Period {
  readonly id: number;
  readonly client: number;
  readonly member: string;
  readonly request: string;
  readonly isEvidence: boolean;
}
export interface Operation extends Activity {
  readonly outcome: OutcomeNumber;
  readonly answer: string;
  readonly kind: string;
}
export interface Reply {
  readonly atMs: number;
  readonly kind: ReplyMark[1];
  readonly text: string;
}
export interface Watch extends Activity {
  readonly end: string;
  readonly replies: readonly Reply[];
}
export type Fault = Timeline["faults"][number];
export interface PageData extends Omit<Timeline, "clients" | "watches"> {
  readonly clients: readonly ClientLane<Operation>[];
  readonly watches: readonly WatchLane<Watch>[];
}

export function dataOf(timeline: Timeline): PageData {
  const clients = timeline.clients.map(({ label, operations }) => ({ label, operations: operations.map(operationOf) }));
  const watches = timeline.watches.map((lane) => ({ label: lane.label, watches: lane.watches.map(watchOf) }));
  return { ...timeline, clients, watches };
}

function operationOf(row: OperationRow): Operation {
  const [id, fromMs, toMs, outcome, client, member, request, answer, isEvidence, kind] = row;
  return { id, fromMs, toMs, outcome, client, member, request, answer, isEvidence: isEvidence === 1, kind };
}

function watchOf(row: WatchRow): Watch {
  const [id, fromMs, toMs, client, member, request, end, isEvidence, marks] = row;
  const replies = marks.map(([atMs, kind, text]) => ({ atMs, kind, text }));
  return { id, fromMs, toMs, client, member, request, end, isEvidence: isEvidence === 1, replies };
}

/** The spans that touch this period. They must be in order of time, and must not overlap. */
export const spansWithin = <Span extends Period>(spans: readonly Span[], period: Period): Span[] =>
  spans.slice(
    firstIndex(spans, ({ toMs }) => toMs >= period.fromMs),
    firstIndex(spans, ({ fromMs }) => fromMs > period.toMs),
  );

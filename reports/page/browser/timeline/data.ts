/*
 * The data of the page: gives names to the columns of the timeline's rows. All other
 * modules read these objects.
 */
import type { MemberLane } from "../../../explain/history/members.ts";
import type { OperationRow, OutcomeNumber, ReplyMark, Timeline, WatchRow } from "../../../explain/history/timeline.ts";

export interface Operation {
  readonly id: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly outcome: OutcomeNumber;
  readonly client: number;
  readonly member: string;
  readonly request: string;
  readonly answer: string;
  readonly kind: string;
  readonly isEvidence: boolean;
}
export interface Reply {
  readonly atMs: number;
  readonly kind: ReplyMark[1];
  readonly text: string;
}
export interface Watch {
  readonly id: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly client: number;
  readonly member: string;
  readonly request: string;
  readonly end: string;
  readonly isEvidence: boolean;
  readonly replies: readonly Reply[];
}
export interface ClientRow {
  readonly label: string;
  /** In order of time; they do not overlap. */
  readonly operations: readonly Operation[];
}
export interface WatchRows {
  readonly label: string;
  /** In order of time; they do not overlap. */
  readonly watches: readonly Watch[];
}
export type Fault = Timeline["faults"][number];
export interface PageData extends Pick<Timeline, "faultPeriods" | "processes" | "logs" | "sampledEvery"> {
  readonly endMs: number;
  readonly phases: Timeline["phases"];
  readonly faults: readonly Fault[];
  readonly members: readonly MemberLane[];
  readonly clients: readonly ClientRow[];
  readonly watches: readonly WatchRows[];
}

export function dataOf(timeline: Timeline): PageData {
  const { endMs, phases, faults, faultPeriods, members, processes, logs, sampledEvery } = timeline;
  const clients = timeline.clients.map(({ label, operations }) => ({ label, operations: operations.map(operationOf) }));
  const watches = timeline.watches.map((lane) => ({ label: lane.label, watches: lane.watches.map(watchOf) }));
  return { endMs, phases, faults, faultPeriods, members, clients, watches, processes, logs, sampledEvery };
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

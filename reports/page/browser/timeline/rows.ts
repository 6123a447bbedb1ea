/*
 * The rows of the timeline from top to bottom: phases, faults, members, clients, watches.
 */

import type { MemberLane } from "../../../explain/history/members.ts";
import type { ClientLane, ProcessLane, WatchLane } from "../../../explain/history/timeline.ts";
import type { Activity, Operation, Watch } from "./data.ts";
import type { View } from "./view.ts";

export type Row = { readonly label: string; readonly top: number; readonly height: number } & RowContent;
export type RowContent =
  | { readonly kind: "title" | "phases" | "faults" }
  | { readonly kind: "member"; readonly lane: MemberLane }
  | { readonly kind: "process"; readonly lane: ProcessLane }
  | { readonly kind: "client"; readonly lane: ClientLane<Operation> }
  | { readonly kind: "watch"; readonly lane: WatchLane<Watch> };

export interface Layout {
  readonly rows: readonly Row[];
  readonly height: number;
}

const titleHeight = 20;

export const rowOf = ({ rows }: Layout, activity: Activity): Row | undefined =>
  rows.find((row) => activitiesOf(row).includes(activity));

const activitiesOf = (row: Row): readonly Activity[] =>
  row.kind === "client" ? row.lane.operations : row.kind === "watch" ? row.lane.watches : [];

export function layoutOf({ data, onlyEvidence }: View): Layout {
  const rows: Row[] = [];
  let top = 6;
  const add = (label: string, height: number, content: RowContent): void => {
    rows.push({ label, top, height, ...content });
    top += height;
  };
  const addTitle = (label: string): void => {
    top += 8;
    add(label, titleHeight, { kind: "title" });
  };
  if (data.phases.length > 0) add("phases", 22, { kind: "phases" });
  if (data.faults.length > 0) add("faults", 50, { kind: "faults" });
  if (data.members.length > 0) addTitle("Members");
  for (const lane of data.members) {
    add(lane.name, 24, { kind: "member", lane });
    const log = data.logs.find(({ label }) => label === lane.name);
    if (log !== undefined) add(`log of ${lane.name}`, 20, { kind: "process", lane: log });
  }

  const isShown = (items: readonly { readonly isEvidence: boolean }[]): boolean =>
    !onlyEvidence || items.some(({ isEvidence }) => isEvidence);
  const clients = data.clients.filter(({ operations }) => isShown(operations));
  const processes = new Set(onlyEvidence ? [] : data.processes);
  const addProcess = (lane: ProcessLane): void => {
    add(lane.label, 20, { kind: "process", lane });
    processes.delete(lane);
  };
  if (clients.length + processes.size > 0) addTitle("Clients");
  const clientHeight = clients.length > 120 ? 9 : clients.length > 40 ? 13 : 20;
  for (const lane of clients) {
    // The events of a process stand above its calls.
    for (const process of processes) if (process.label === lane.label) addProcess(process);
    add(lane.label, clientHeight, { kind: "client", lane });
  }
  for (const process of processes) addProcess(process);

  const watches = data.watches.filter((lane) => isShown(lane.watches));
  if (watches.length > 0) addTitle("Watches");
  const watchHeight = watches.length > 60 ? 12 : 20;
  for (const lane of watches) add(lane.label, watchHeight, { kind: "watch", lane });
  return { rows, height: top + 8 };
}

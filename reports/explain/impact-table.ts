/*
 * The table of a drill with one row for each fault. entry/manual/drills.md explains its columns.
 */

import type { FaultImpact, Wait } from "../../scenarios/history/fault-impact.ts";
import { type Columns, countText, durationText, numberColumns } from "../html.ts";
import { row } from "./screen.ts";

export const impactColumns: Columns = {
  ...{ at: "number", fault: "name", node: "name" },
  ...numberColumns("new leader", "no writes", "repair to serving", "failed calls"),
};

const boundTexts = { atLeast: "over ", atMost: "at most " };

function waitText(wait: Wait, none = "-"): string {
  if (typeof wait === "string") return wait === "none" ? none : wait;
  return `${wait.bound === undefined ? "" : boundTexts[wait.bound]}${durationText(wait.ms)}`;
}

export const cellsOfImpact = (impact: FaultImpact): string[] => [
  ...[durationText(impact.onsetMs), impact.fault, impact.nodes.join(",") || "-"],
  ...[waitText(impact.newLeader, "unchanged"), waitText(impact.writeGap), waitText(impact.served)],
  countText(impact.failedCalls),
];

/** The heading and the rows, with aligned columns. */
export function impactTable(impacts: readonly FaultImpact[]): string[] {
  const rows = [Object.keys(impactColumns), ...impacts.map(cellsOfImpact)];
  const looks = Object.values(impactColumns);
  const padded = (cell: string, column: number): string => {
    const width = Math.max(...rows.map((cells) => cells[column]?.length ?? 0));
    return looks[column] === "number" ? cell.padStart(width) : cell.padEnd(width);
  };
  return rows.map((cells) => cells.map(padded).join("  "));
}

export const linesOfImpacts = (impacts: readonly FaultImpact[] = []): string[] =>
  impacts.length === 0 ? [] : impactTable(impacts).flatMap((text, at) => row(at === 0 ? "impact" : "", text));

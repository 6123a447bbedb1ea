/*
 * The table of a drill with one row for each fault. entry/manual/drills.md explains its columns.
 */

import type { FaultImpact, Wait } from "../../scenarios/history/fault-impact.ts";
import { memberTitle } from "../../scenarios/history/tested.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { type Columns, countText, durationText, numberColumns, utcText } from "../html.ts";
import { row } from "./screen.ts";

/** The parts of a run that the table shows. */
export type WithImpacts = Pick<RunResult, "impacts" | "startedAt" | "tested">;

const impactColumns: Columns = {
  ...{ at: "number", fault: "name", node: "name" },
  ...numberColumns("new leader", "no writes", "repair to serving", "failed calls"),
};

const boundTexts = { atLeast: "over ", atMost: "at most " };

function waitText(wait: Wait, none = "-"): string {
  if (typeof wait === "string") return wait === "none" ? none : wait;
  return `${wait.bound === undefined ? "" : boundTexts[wait.bound]}${durationText(wait.ms)}`;
}

const cellsOfImpact = (impact: FaultImpact, { tested }: WithImpacts): string[] => [
  ...[
    durationText(impact.onsetMs),
    impact.fault,
    impact.nodes.map((node) => memberTitle(node, tested)).join(",") || "-",
  ],
  ...[waitText(impact.newLeader, "unchanged"), waitText(impact.writeGap), waitText(impact.served)],
  countText(impact.failedCalls),
];

/** One row for each fault. It begins with the time of day if the runs have recorded their start. */
export function impactCellsOf(runs: readonly WithImpacts[]): { readonly columns: Columns; readonly rows: string[][] } {
  const hasDate = runs.some(({ startedAt }) => startedAt !== undefined);
  const rows = runs.flatMap((run) =>
    (run.impacts ?? []).map((impact) => {
      const time = run.startedAt === undefined ? "-" : utcText(run.startedAt, impact.onsetMs).slice(11);
      return [...(hasDate ? [time] : []), ...cellsOfImpact(impact, run)];
    }),
  );
  return { columns: hasDate ? { UTC: "name", ...impactColumns } : impactColumns, rows };
}

/** The heading and the rows, with aligned columns. Empty without a fault. */
export function impactTable(...runs: readonly WithImpacts[]): string[] {
  const { columns, rows: faults } = impactCellsOf(runs);
  const rows = faults.length === 0 ? [] : [Object.keys(columns), ...faults];
  const looks = Object.values(columns);
  const padded = (cell: string, column: number): string => {
    const width = Math.max(...rows.map((cells) => cells[column]?.length ?? 0));
    return looks[column] === "number" ? cell.padStart(width) : cell.padEnd(width);
  };
  return rows.map((cells) => cells.map(padded).join("  "));
}

export const linesOfImpacts = (...runs: readonly WithImpacts[]): string[] =>
  impactTable(...runs).flatMap((text, at) => row(at === 0 ? "impact" : "", text));

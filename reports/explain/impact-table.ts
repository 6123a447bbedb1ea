/*
 * The table of a drill with one row for each fault. docs/drills.md explains its columns.
 */

import type { FaultImpact, Wait } from "../../scenarios/history/fault-impact.ts";
import { outageFault } from "../../scenarios/history/procedure.ts";
import { memberTitle } from "../../scenarios/history/tested.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { type Columns, countText, durationText, utcText } from "../host/html.ts";
import { rows } from "./screen.ts";

/** The parts of a run that the table shows. */
export type WithImpacts = Pick<RunResult, "impacts" | "startedAt" | "tested">;

const boundTexts = { atLeast: "over ", atMost: "at most " };

function waitText(wait: Wait, none = "-"): string {
  if (typeof wait === "string") return wait === "none" ? none : wait;
  return `${wait.bound === undefined ? "" : boundTexts[wait.bound]}${durationText(wait.ms)}`;
}

interface Column {
  readonly title: string;
  /** Default: a number. */
  readonly look?: "name";
  /** The table leaves out a column in which no row has a cell. */
  readonly cellOf: (impact: FaultImpact, run: WithImpacts) => string | undefined;
}

const allColumns: readonly Column[] = [
  {
    title: "UTC",
    look: "name",
    cellOf: ({ onsetMs }, { startedAt }) => startedAt && utcText(startedAt, onsetMs).slice(11),
  },
  { title: "at", cellOf: ({ onsetMs }) => durationText(onsetMs) },
  { title: "fault", look: "name", cellOf: ({ fault }) => fault },
  {
    title: "node",
    look: "name",
    cellOf: ({ nodes }, { tested }) => nodes.map((node) => memberTitle(node, tested)).join(",") || "-",
  },
  { title: "lasted", cellOf: ({ lasted }) => lasted && waitText(lasted) },
  { title: "new leader", cellOf: (it) => (it.isLeaderless ? undefined : waitText(it.newLeader, "unchanged")) },
  { title: "no writes", cellOf: ({ writeGap }) => waitText(writeGap) },
  { title: "repair to serving", cellOf: ({ fault, served }) => (fault === outageFault ? undefined : waitText(served)) },
  { title: "failed calls", cellOf: ({ failedCalls }) => countText(failedCalls) },
];

/** One row for each fault of the runs. */
export function impactCellsOf(runs: readonly WithImpacts[]): { readonly columns: Columns; readonly rows: string[][] } {
  const faults = runs.flatMap((run) => (run.impacts ?? []).map((impact) => ({ impact, run })));
  const shown = allColumns.filter(({ cellOf }) => faults.some(({ impact, run }) => cellOf(impact, run) !== undefined));
  return {
    columns: Object.fromEntries(shown.map(({ title, look }) => [title, look ?? "number"])),
    rows: faults.map(({ impact, run }) => shown.map(({ cellOf }) => cellOf(impact, run) ?? "-")),
  };
}

/** The heading and the rows, with aligned columns. Empty without a fault. */
export function impactTable(...runs: readonly WithImpacts[]): string[] {
  const { columns, rows: faults } = impactCellsOf(runs);
  const table = faults.length === 0 ? [] : [Object.keys(columns), ...faults];
  const looks = Object.values(columns);
  const padded = (cell: string, column: number): string => {
    const width = Math.max(...table.map((cells) => cells[column]?.length ?? 0));
    return looks[column] === "number" ? cell.padStart(width) : cell.padEnd(width);
  };
  return table.map((cells) => cells.map(padded).join("  "));
}

export const linesOfImpacts = (...runs: readonly WithImpacts[]): string[] => rows("impact", impactTable(...runs));

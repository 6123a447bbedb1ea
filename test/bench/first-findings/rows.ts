/*
 * Turns the outcomes of the searches into the rows of results.md.
 */
import type { Row } from "../results.ts";
import { median } from "../servers.ts";
import type { Outcome } from "./search.ts";

/** The searches of one subject, with one outcome for each seed. */
export interface Measured {
  readonly name: string;
  readonly ours: readonly Outcome[];
  readonly reference: readonly Outcome[];
}

/** A search without the bug counts with all its time, which is less than a user would wait. */
export function rowsOf(measured: readonly Measured[]): Row[] {
  const ours = median(measured.map((it) => meanOf(it.ours, "cpuS")));
  const reference = median(measured.map((it) => meanOf(it.reference, "cpuS")));
  return [
    ...measured.flatMap(rowsOfSubject),
    { what: "median of the subjects", unit: "CPU s", ours, reference, ratio: reference / ours },
    {
      what: "lost: only the other version finds the bug",
      unit: "subjects",
      ours: measured.filter((it) => hitsOf(it.ours) === 0 && hitsOf(it.reference) > 0).length,
      reference: measured.filter((it) => hitsOf(it.reference) === 0 && hitsOf(it.ours) > 0).length,
    },
  ];
}

function rowsOfSubject({ name: what, ours, reference }: Measured): Row[] {
  const compared = (unit: string, field: "cpuS" | "runs"): Row => {
    const means = { ours: meanOf(ours, field), reference: meanOf(reference, field) };
    return { what, unit, ...means, ratio: means.reference / means.ours };
  };
  const misses = { ours: ours.length - hitsOf(ours), reference: reference.length - hitsOf(reference) };
  return [
    compared("CPU s", "cpuS"),
    compared("runs", "runs"),
    ...(misses.ours + misses.reference === 0 ? [] : [{ what, unit: "searches without the bug", ...misses }]),
  ];
}

const hitsOf = (outcomes: readonly Outcome[]): number => outcomes.filter(({ end }) => end === "found").length;

const meanOf = (outcomes: readonly Outcome[], field: "cpuS" | "runs"): number =>
  outcomes.reduce((sum, outcome) => sum + outcome[field], 0) / outcomes.length;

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

/** A search without the bug counts as `capS`. Otherwise a version that gives up sooner would look faster. */
export function rowsOf(measured: readonly Measured[], capS: number): Row[] {
  const timeOf = (subject: Measured) => meansOf(subject, "CPU s", ({ end, cpuS }) => (end === "found" ? cpuS : capS));
  const medianOf = (column: "ours" | "reference" | "ratio") => median(measured.map((it) => timeOf(it)[column]));
  const misses = measured.map(missesOf);
  return [
    ...measured.flatMap((it) => [timeOf(it), meansOf(it, "runs", ({ runs }) => runs)]),
    {
      what: "median of each column",
      unit: "CPU s",
      ours: medianOf("ours"),
      reference: medianOf("reference"),
      ratio: medianOf("ratio"),
    },
    ...misses.filter(({ ours, reference }) => ours + reference > 0),
    {
      what: "lost: the other version finds the bug from more seeds",
      unit: "subjects",
      ours: misses.filter(({ ours, reference }) => ours > reference).length,
      reference: misses.filter(({ ours, reference }) => reference > ours).length,
    },
  ];
}

function meansOf(
  subject: Measured,
  unit: string,
  figureOf: (outcome: Outcome) => number,
): Required<Omit<Row, "range">> {
  const meanOf = (outcomes: readonly Outcome[]) =>
    outcomes.reduce((sum, it) => sum + figureOf(it), 0) / outcomes.length;
  const [ours, reference] = [meanOf(subject.ours), meanOf(subject.reference)];
  return { what: subject.name, unit, ours, reference, ratio: reference / ours };
}

function missesOf({ name, ours, reference }: Measured): Row & { readonly reference: number } {
  const countOf = (outcomes: readonly Outcome[]) => outcomes.filter(({ end }) => end !== "found").length;
  return { what: `${name}: the bug is not found`, unit: "seeds", ours: countOf(ours), reference: countOf(reference) };
}

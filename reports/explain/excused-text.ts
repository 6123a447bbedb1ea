/*
 * The excused failures of a test suite, in words.
 */

import { testNameText } from "../../scenarios/verdict/excused-failures.ts";
import type { Tally } from "../../scenarios/verdict/tally.ts";
import { amountText } from "../host/html.ts";
import { details, type Line, row } from "./screen.ts";

type Result = Pick<Tally, "excusedFailures">;

const shownMax = 5;

/** Each failure with its count, its fault and its replay. */
export function linesOfExcusedFailures({ excusedFailures = [] }: Result): Line[] {
  const blocks = excusedFailures.map(({ test, location, error, fault, runs, replay }) => {
    const subject = `${testNameText(test)}${location ? ` at ${location}` : ""}`;
    const when = fault ? `; ${runs > 1 ? "for example " : ""}${fault}` : "";
    return [...row("excused", `in ${amountText(runs, "run")}, ${subject}: ${error}${when}`), ...row("repeat", replay)];
  });
  const rest = blocks.splice(shownMax);
  return [
    ...blocks.flat(),
    ...row("excused", rest.length > 0 && `${rest.length} more, which --verbose and the report list`),
    ...details(rest.flat()),
  ];
}

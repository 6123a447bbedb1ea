/*
 * The doubts of a result, for a terminal.
 */

import { doubtsIn, type Untested } from "../../scenarios/verdict/untested.ts";
import { amountText } from "../host/html.ts";
import { shortened } from "./explanation.ts";
import { row } from "./screen.ts";

type Result = { readonly untested?: readonly Untested[] };

/** For the line of the verdict, such as ["2 doubts"]. Empty if there is none. */
export const countOfDoubts = (result: Result): string[] =>
  doubtsIn(result).length === 0 ? [] : [amountText(doubtsIn(result).length, "doubt")];

/** Each doubt with its reason, its remedy and its replay. */
export const linesOfDoubts = (result: Result): string[] =>
  doubtsIn(result).flatMap(({ name, reason, replay }) => [
    ...row("doubt", shortened(name)),
    ...row("", reason),
    ...row("repeat", replay),
  ]);

/*
 * A runtime error is seen in each language, at each place and moment, with its function.
 */
import { allCells, cellsOf, languages } from "./cells.ts";
import { testMatrix } from "./matrix.ts";

testMatrix({ cells: allCells, twins: cellsOf({ language: languages, place: ["thread"] }) });

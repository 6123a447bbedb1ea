/*
 * The cheap cells of the matrix of runtime errors.
 */
import { cellsOf } from "./cells.ts";
import { testMatrix } from "./matrix.ts";

testMatrix({
  cells: [
    cellsOf({ place: ["child"], mistake: ["runtime", "none"] }),
    cellsOf({ moment: ["fault"], mistake: ["assertion", "double-free"] }),
    cellsOf({ mistake: ["raised", "int-overflow"] }),
    cellsOf({ language: ["Python"], place: ["thread"], mistake: ["raised", "none", "torn"], log: ["stderrFile"] }),
    cellsOf({ language: ["Python"], moment: ["stop"], mistake: ["assertion"] }),
  ].flat(),
  twins: cellsOf({}),
});

/*
 * Marks a coverage point in the code. The function is empty, so the core stays pure and keeps no state for coverage. The
 * bundle of the simulator replaces this module with a recorder.
 */
import type { CoveragePoint } from "./points.ts";

/** @param _when false: the situation has not occurred. The expression must be cheap and free of side effects. */
export function reached(_point: CoveragePoint, _when = true): void {}

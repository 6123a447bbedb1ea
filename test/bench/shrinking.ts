/*
 * Measures how far the default shrinking reduces the failures of planted bugs, and how long it takes. Its limits
 * count CPU time, so a busy machine gives about the same result. It needs `npm run build`.
 *
 *     node test/bench/shrinking.ts [--every 4] [--from 0]      every fourth bug, in the order of names
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { shrinkSDefault } from "../../sim/cli/write-run-command.ts";
import type { BugReport } from "../planted/command/bugs-report.ts";
import { checkout, readBugs } from "../planted/command/planted-bugs.ts";
import { printFigure } from "./cost/figure.ts";

const partsGoal = 10;

const { values } = parseArgs({
  options: { every: { type: "string", default: "4" }, from: { type: "string", default: "0" } },
});
const names = readBugs()
  .filter(({ isSimulated }) => isSimulated)
  .filter((_bug, position) => position % Number(values.every) === Number(values.from))
  .map(({ name }) => name);
const flags = `--by seeds --jobs 1 --budget-s 600 --budget-cpu-s 60 --shrink-s ${shrinkSDefault} --json`.split(" ");
const output = execFileSync(process.execPath, [join(checkout, "dist/faultline.js"), "bugs", ...names, ...flags], {
  encoding: "utf8",
  stdio: ["ignore", "pipe", "inherit"],
});
const reports = output
  .trim()
  .split("\n")
  .map((line): BugReport => JSON.parse(line));
const ascending = (figures: readonly number[]): readonly number[] => figures.toSorted((a, b) => a - b);
const parts = ascending(reports.flatMap(({ planSize }) => planSize ?? []));
const seconds = ascending(reports.map(({ shrinkCpuMs = 0 }) => shrinkCpuMs / 1_000));
const medianOf = (figures: readonly number[]): number => figures[figures.length >> 1] ?? Number.NaN;

for (const { bug, scope, planSize } of reports) {
  if (planSize !== null && planSize > partsGoal)
    process.stderr.write(`large    ${bug}: ${planSize} parts in ${scope}\n`);
}
const short = parts.filter((count) => count <= partsGoal).length;
printFigure({
  what: `failures of ${reports.length} planted bugs that shrink to at most ${partsGoal} parts`,
  unit: "%",
  value: (100 * short) / reports.length,
});
printFigure({ what: "median of the shrunk plans", unit: "parts", value: medianOf(parts) });
printFigure({ what: "shrinking one failure, median", unit: "CPU seconds", value: medianOf(seconds) });
printFigure({
  what: "shrinking one failure, longest",
  unit: "CPU seconds",
  value: Math.max(...seconds),
  // The limit ends the shrinking only between two runs.
});

/*
 * Measures the CPU time of a run of services without faults. It needs Debian's postgresql, redis-server, python3 and curl.
 *
 *     npm run build && node test/bench/services.ts
 */
import assert from "node:assert";
import { join } from "node:path";
import { printFigure } from "./cost/figure.ts";
import { costsInTurns } from "./folder-costs.ts";
import { requireNeedsOf } from "./needs.ts";

requireNeedsOf(import.meta.filename);

const subjects = [
  { name: "a web service on PostgreSQL", path: "test/bench/web-shop", runs: 3 },
  { name: "the example job-queue", path: "sim/examples/job-queue", runs: 15 },
];

for (const { name, path, runs } of subjects) {
  const [cost] = await costsInTurns([join(import.meta.dirname, "../..", path)], runs);
  assert(cost);
  const what = `a run of ${name}`;
  printFigure({ what, unit: "CPU s", value: cost.cpuS });
  printFigure({ what, unit: "% in Faultline's own process", value: (100 * cost.ownS) / cost.cpuS });
}

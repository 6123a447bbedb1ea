/*
 * Measures the CPU time of a run of services without faults. It needs Debian's postgresql, redis-server, python3 and curl.
 *
 *     npm run build && node --import tsx test/bench/services.ts
 */
import { join } from "node:path";
import { printFigure } from "./cost/figure.ts";
import { costsInTurns } from "./folder-costs.ts";

const subjects = [
  { name: "a web service on PostgreSQL", path: "test/bench/web-shop", runs: 3 },
  { name: "the example job-queue", path: "sim/examples/job-queue", runs: 15 },
];

for (const { name, path, runs } of subjects) {
  const [value = Number.NaN] = await costsInTurns([join(import.meta.dirname, "../..", path)], runs);
  printFigure({ what: `a run of ${name}`, unit: "CPU s", value });
}

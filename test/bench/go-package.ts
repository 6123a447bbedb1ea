/*
 * Measures `faultline run` with a Go package: the CPU time of 100 seeds of two virtual minutes, with two instances of a
 * go-kit service on three of Faultline's members. It includes the threads, but not the compiler, which is another process.
 *
 *     npm run build && node test/bench/go-package.ts
 */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../../chaos/cli/run/run-job.ts";
import { printFigure } from "./cost/figure.ts";
import { requireNeedsOf } from "./needs.ts";

requireNeedsOf(import.meta.filename);

const options = "--server --instances 2 --seeds 100 --faults-s 120 --ignore situations --json".split(" ");
const { write } = process.stdout;
let seeds = 0;
process.stdout.write = () => ++seeds > 0;
const before = process.cpuUsage();
const code = await run([
  ...options,
  "--out",
  join(tmpdir(), "faultline-bench"),
  "--",
  join(import.meta.dirname, "go-kit"),
]);
const { user, system } = process.cpuUsage(before);
process.stdout.write = write;
if (code !== 0 || seeds !== 100) throw new Error(`the command ended with exit code ${code} after ${seeds} seeds`);
const what = "100 seeds of two virtual minutes, two instances of a go-kit service";
printFigure({ what, unit: "s of CPU", value: (user + system) / 1e6 });

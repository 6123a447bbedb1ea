/*
 * Compares the CPU time of a run of services with that of a release, in turns, and measures the share of Faultline's own
 * process. It needs Debian's postgresql, redis-server, python3 and curl. `--release` names a built copy of the release.
 *
 *     npm run build && node --import tsx test/bench/services.ts [--release DIR]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildRelease } from "../kit/release.ts";
import { printFigure } from "./cost/figure.ts";
import { costsInTurns } from "./folder-costs.ts";

const release = "e974a2ab";
const root = join(import.meta.dirname, "../..");
const subjects = [
  { name: "a web service on PostgreSQL", path: "test/bench/web-shop", runs: 3, goal: `a third of ${release}`, gain: 3 },
  { name: "the example job-queue", path: "sim/examples/job-queue", runs: 15, goal: release, gain: 1 },
];
const { values } = parseArgs({ options: { release: { type: "string" } } });
const folder = mkdtempSync(join(tmpdir(), "faultline-bench-services-"));

try {
  const released = values.release ?? buildRelease(release, folder);
  for (const { name, path, runs, goal, gain } of subjects) {
    const target = join(root, path);
    const { referenceS, nowS, ownS } = await costsInTurns({ build: released, target }, { build: root, target }, runs);
    printFigure({
      what: `a run of ${name}; the goal is ${goal}`,
      unit: "CPU s",
      value: nowS,
      atMost: referenceS / gain,
    });
    printFigure({ what: `Faultline's own process in a run of ${name}`, unit: "%", value: (100 * ownS) / nowS });
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

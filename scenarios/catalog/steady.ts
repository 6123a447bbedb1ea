/*
 * A run without faults. If it fails, the bug is in normal operation.
 */

import { inMostSeeds } from "../plan/scenario.ts";
import { scenario } from "../search/authoring/define-scenario.ts";

export default scenario({
  name: "steady",
  why: "Without faults every guarantee of the API holds, and no request fails for long because there is no leader.",
  reaches: ["lease/expired", "watch/caught-up"],
  durationMs: { sim: 55_000, real: 10_000 },
  shortRun: inMostSeeds(5_000),
});

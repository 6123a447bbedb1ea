/*
 * Clients flood an isolated leader with writes. The leader may hold only a few kilobytes of uncommitted entries and
 * refuses the rest. A refusal guarantees that the write never happens.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";
import { standardWorkload } from "../../search/generate/workload/mix.ts";
import { gets, puts } from "../../search/generate/workload/register.ts";

export default scenario({
  name: "isolated-leader-flooded",
  why: "A leader that cannot commit holds a bounded number of writes, and a write that it refuses never takes effect.",
  reaches: ["proposal/uncommitted-limit-reached", "proposal/refused-by-leader"],
  worlds: ["sim"],
  worldsWhy: "etcd has no flag for the bound, and at its default a drill would need gigabytes to reach it",
  cluster: { voters: [3, 5], config: { uncommittedBytesMax: 1_024 } },
  workload: standardWorkload({ operationsPerSecond: 250, swarm: false, sources: [puts(6), gets(1)] }),
  faults: (context) =>
    episodes(context.random.fork("cuts"), context, { quietMs: 3_000, lengthMs: 3_000 }).flatMap(
      ({ fromMs, untilMs }) => [at(fromMs).isolate("leader"), at(untilMs).healNetwork()],
    ),
  durationMs: { sim: 40_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});

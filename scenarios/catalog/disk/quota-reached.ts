/*
 * Backends grow to their quota at different speeds: one member was defragmented, another keeps the free pages that
 * compactions left. The first member at its quota raises the NOSPACE alarm through the log. From then on all members
 * refuse requests that add bytes. An operator defragments and disarms the alarm.
 *
 * The size of a member's own file must not decide whether it applies an entry. Otherwise the data of the members differ
 * from then on.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { defragments, isolation, kills } from "../../search/generate/swarm.ts";
import { standardSources, standardWorkload } from "../../search/generate/workload/mix.ts";
import { puts } from "../../search/generate/workload/register.ts";

const kib = 1_024;

/**
 * The retained revisions must fit the smallest quota, or no write is possible after healing: defragmenting frees nothing
 * that compaction keeps. An empty backend has 16 KiB and grows by 4 KiB, so 28 KiB leave 8 KiB for data. A revision
 * takes up to 400 bytes (a transaction with five puts), and members and leases take up to 4 KiB.
 */
const retainedRevisions = 10;

export default scenario({
  name: "quota-reached",
  why: "All members decide alike whether a write still fits the quota, although their backend files differ in size.",
  reaches: ["maintenance/no-space-alarm-raised"],
  worlds: ["sim"],
  worldsWhy: "a real backend takes much longer than a drill to grow to the smallest possible quota",
  cluster: {
    voters: 3,
    config: (random) => ({
      quotaBytes: oneOf(random, [28 * kib, 28 * kib, 32 * kib]),
      autoCompactionRevisions: retainedRevisions,
      autoCompactionCheckMs: oneOf(random, [1_000, 3_000]),
    }),
  },
  faults: (context) => [
    ...repeatFault(defragments, context, { quietMs: 1_500, lengthMs: 1_500 }),
    ...repeatFault(kills, context, { quietMs: 7_000, lengthMs: 1_000 }),
    ...repeatFault(isolation, context, { quietMs: 9_000, lengthMs: 2_000 }),
  ],
  durationMs: { sim: [15_000, 30_000], real: 24_000 },
  // With fewer calls, only larger values reach the quota.
  shortRun: inMostSeeds(8_000, {
    workload: standardWorkload({ keys: 4, sources: [puts(200, { valueBytes: 250 }), ...standardSources] }),
  }),
});

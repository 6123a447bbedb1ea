/*
 * Combines all features and fault classes. Nearly all simulated runs are short (short-run.ts), because many different
 * combinations find more bugs than a few long runs.
 *
 * This file describes drills and the other simulated runs, for bugs that need time. Each seed selects about half of the
 * common fault classes, some rare ones (membership changes, leadership transfers, clock faults, state loss), rarely used
 * settings and a mix of client operations.
 */

import { defaultMemberConfig, type MemberConfig, type Random } from "../../core/index.ts";
import { standardChecks } from "../plan/checks.ts";
import type { PlannedFault } from "../plan/faults/faults.ts";
import type { WorldProfile } from "../plan/profile.ts";
import type { GenerationContext, World } from "../plan/scenario.ts";
import { oneOf, withProbability } from "../random-values.ts";
import { scenario } from "../search/authoring/define-scenario.ts";
import { repeatFault } from "../search/generate/sequence.ts";
import { withOneStateLoss } from "../search/generate/short/one-state-loss.ts";
import { membershipChanges } from "../search/generate/short/random-changes.ts";
import { generateShortRun } from "../search/generate/short/short-run.ts";
import { mayCheckpoint } from "../search/generate/short/topics.ts";
import {
  clockDrifts,
  clockJumps,
  defragments,
  optionalClasses,
  plainClasses,
  swarmOf,
  transfers,
} from "../search/generate/swarm.ts";
import { generateRareTuning } from "../search/generate/tuning.ts";
import { withVisiblePauses } from "../search/generate/visible-pauses.ts";
import { combinedWorkload } from "../search/generate/workload/combined.ts";

/** A long run costs as much as about 20 short ones. */
const longRunEvery = 300;

/** In longer runs the log becomes too long to send it in time with one entry a round trip. */
const slowFillMs = 14_000;

/**
 * True if a new or recovering member would receive one entry a round trip and no snapshot. In a long run it could not
 * catch up in time, which is no bug. Such a run has neither membership changes nor state loss.
 */
function fillsUpSlowly({ config, safetyMs }: GenerationContext): boolean {
  const oneByOne =
    config.appendBytesMax === 0 && (config.appendsInFlightMax <= 2 || config.appendsInFlightBytesMax === 1);
  return oneByOne && config.snapshotEntries === defaultMemberConfig.snapshotEntries && safetyMs > slowFillMs;
}

function everyFault(context: GenerationContext): readonly PlannedFault[] {
  const faults = swarmOf(plainClasses, context, optionalClasses);
  if (!context.pace.hasManyRuns) return faults;
  const random = context.random.fork("rare");
  const isOn = (name: string, percent: number): boolean => withProbability(random.fork(name), percent);
  const often = { quietMs: oneOf(random.fork("often"), [1_500, 4_000]), lengthMs: 1_500 };
  for (const rare of [transfers, clockJumps, clockDrifts, defragments]) {
    if (isOn(rare.name, 25)) faults.push(...repeatFault(rare, context, often));
  }
  if (fillsUpSlowly(context)) return faults;
  if (isOn("members", 40)) faults.push(...membershipChanges(context, often));
  return isOn("forgetting", 25) ? withOneStateLoss(faults, context) : faults;
}

/** In some seeds the members have different settings, so the cluster behaves differently under each leader. */
const ofEach = (random: Random, _world: World, name: string, { abilities }: WorldProfile): Partial<MemberConfig> =>
  abilities.has("allSettings") && withProbability(random, 10)
    ? { leaseCheckpoints: mayCheckpoint(name), snapshotEntries: oneOf(random, [20, 10_000]) }
    : {};

/** After these faults a member may need all others to recover or to join. */
const needsAll: readonly PlannedFault["fault"]["fault"][] = [
  "damageLog",
  "damageRecord",
  "wipeDisk",
  "restoreDisk",
  "rollBackDisk",
  "addMember",
  "removeMember",
  "promoteMember",
  "changeMembers",
];

export default scenario({
  name: "mixed-everything",
  why: "Faults that a cluster survives one at a time must not break it in combination.",
  reaches: ["lease/inherited", "watch/caught-up"],
  cluster: {
    voters: [3, 3, 5],
    spares: [0, 0, 1, 2],
    config: (random, _world, { abilities }) =>
      abilities.has("allSettings")
        ? { learnersMax: oneOf(random.fork("learners"), [1, 3]), ...generateRareTuning(random) }
        : { learnersMax: 1 },
    memberConfig: ofEach,
  },
  workload: combinedWorkload,
  faults: (context) => (context.config.leaseReads ? withVisiblePauses(everyFault(context)) : everyFault(context)),
  healAllAtOnce: (faults) => faults.some(({ fault }) => needsAll.includes(fault.fault)),
  durationMs: { sim: [8_000, 10_000, 14_000, 20_000, 55_000], real: 30_000 },
  shortRun: (random) => (random.below(longRunEvery) > 0 ? generateShortRun(random) : undefined),
  checks: [...standardChecks, "locks", "rights", "retention", "corruption"],
});

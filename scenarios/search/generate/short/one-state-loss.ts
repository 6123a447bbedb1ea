/*
 * Adds a state loss of one member to a run with any other faults: its disk is wiped, restored from an old copy, or its
 * log or its backend is damaged.
 *
 * The faults are chosen so that recovery is always possible:
 *
 * - A member with a damaged log detects the damage itself, so the others may crash before and after. Fewer members are
 *   damaged than are needed to repair one, and no voter is removed.
 * - A wiped or restored member learns of its loss only from the memory of the others (core/raft/recovery/recovery.ts).
 *   So everything is healed some seconds before, which gives the others time to learn what the member acknowledged.
 *   None of them is stopped from then on. Links may still fail.
 */
import type { Random } from "../../../../core/index.ts";
import { mayStopMember, type PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { type EpisodeOptions, episodes } from "../sequence.ts";

/** Time to elect a leader, and for the leader to tell all members what each of them holds. */
const quietMs = 6_000;
const leastMs = 10_000;

/** Returns the faults with a state loss of one member added, or unchanged if the run is too short for it. */
export function withOneStateLoss(faults: readonly PlannedFault[], context: GenerationContext): readonly PlannedFault[] {
  const random = context.random.fork("forgetting");
  const victim = oneOf(random, context.members as [string]);
  if (withProbability(random, 40)) return [...faults.filter(keepsVoters), ...damagedFiles(random, victim, context)];
  return context.safetyMs < leastMs
    ? faults
    : withUndetectedLoss(faults, { random, victim, safetyMs: context.safetyMs });
}

/** A removed or demoted voter may be the only other member that holds an entry of the damaged log. */
function keepsVoters({ fault }: PlannedFault): boolean {
  if (fault.fault === "changeMembers") return fault.remove.length + fault.demote.length === 0;
  return fault.fault !== "removeMember";
}

function damagedFiles(random: Random, victim: string, context: GenerationContext): PlannedFault[] {
  const times: EpisodeOptions = { quietMs: 5_000, lengthMs: 1_500 };
  const hitsBackend = withProbability(random.fork("backend"), 30);
  return episodes(random.fork("times"), context, times).flatMap(({ fromMs, untilMs }) => [
    ...(hitsBackend ? [at(fromMs).damageRecord(victim), at(untilMs - 1).kill(victim)] : [at(fromMs).damageLog(victim)]),
    at(untilMs).restart(victim),
  ]);
}

function withUndetectedLoss(
  faults: readonly PlannedFault[],
  how: { readonly random: Random; readonly victim: string; readonly safetyMs: number },
): readonly PlannedFault[] {
  const { random, victim, safetyMs } = how;
  const healMs = between(random, { min: 1_000, max: safetyMs - quietMs - 2_000 });
  const lossMs = healMs + quietMs;
  const kept = faults.filter(({ atMs, fault }) => (atMs < healMs ? true : atMs > lossMs && !mayStopMember(fault)));
  const copyMs = healMs + between(random, { min: 2_000, max: 3_000 });
  const losses = withProbability(random, 50)
    ? [at(lossMs).wipeDisk(victim)]
    : [at(copyMs).copyDisk(victim, "early"), at(lossMs).restoreDisk("early")];
  const startMs = lossMs + 1 + random.below(1_500);
  const isRepeated = losses.length > 1 && withProbability(random, 70);
  // As in stale-disk-and-clock.ts: neither disk nor clock tells these processes apart.
  const repetitions = [
    at(lossMs).clockJump(victim, -3_600_000),
    ...[startMs + 200, startMs + 400].flatMap((ms) => [at(ms).rollBackDisk("early"), at(ms + 1).restart(victim)]),
  ];
  return [...kept, at(healMs).healAll(), ...losses, at(startMs).restart(victim), ...(isRepeated ? repetitions : [])];
}

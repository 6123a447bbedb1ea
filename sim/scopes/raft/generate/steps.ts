/*
 * Generates the steps of a run from three sources: single random actions, episodes, and faults at critical moments.
 */

import type { Random } from "../../../../core/raft-only.ts";
import { oneOf, withProbability } from "../../../../scenarios/random-values.ts";
import type { RaftStep } from "../plan/step.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { Choices } from "./choices.ts";
import { reactTo } from "./critical-moments.ts";
import {
  crashAmongSegments,
  deposeInOneStep,
  type Episode,
  elect,
  fallBehind,
  loseState,
  loseStateAheadOfQuorum,
  loseStateDuringCampaign,
  missChanges,
  replaceAmongSegments,
  restart,
  restoreSoleVoter,
  rollBackUnseen,
} from "./episodes.ts";
import { generateActions, itemAt, type Weighted } from "./mix.ts";
import { disturbSnapshot } from "./snapshot-episode.ts";

export function* generateSteps(cluster: RaftCluster, random: Random, hasEnded: () => boolean): Iterable<RaftStep> {
  const { setup, history } = cluster;
  const choose = new Choices(cluster, random);
  const actions = generateActions(choose);
  const actionsWeight = actions.reduce((sum, { weight }) => sum + weight, 0);
  const episodes: Weighted<Episode>[] = [
    { item: restart, weight: oneOf(random, [0, 0, 1, 2]) },
    { item: fallBehind, weight: setup.logFormat ? 2 : oneOf(random, [0, 1]) },
    { item: crashAmongSegments, weight: setup.logFormat && setup.slowDisks ? oneOf(random, [1, 3]) : 0 },
    { item: deposeInOneStep, weight: oneOf(random, [0, 0, 1]) },
    { item: missChanges, weight: setup.spares > 0 ? oneOf(random, [0, 1]) : 0 },
    { item: loseState, weight: setup.recovery ? oneOf(random, [0, 1, 1]) : 0 },
    { item: loseStateAheadOfQuorum, weight: setup.recovery && setup.voters > 2 ? oneOf(random, [0, 0, 1]) : 0 },
    { item: disturbSnapshot, weight: setup.voters > 2 ? oneOf(random, [0, 0, 0, 1]) : 0 },
  ];
  const totalWeight = episodes.reduce((sum, { weight }) => sum + weight, actionsWeight);
  const reactionPercent = oneOf(random, [0, 5, 20]);
  let length = withProbability(random, 1) ? 3_000 : oneOf(random, [150, 300, 300, 600]);

  const isNewSoleVoter = setup.voters === 1 && history.state.index === 0;
  if (isNewSoleVoter && setup.recovery && withProbability(random, 80)) {
    yield* restoreSoleVoter(choose);
    // The first contacts between the two histories decide the outcome.
    length /= 3;
  } else if (setup.recovery && setup.voters > 1 && withProbability(random.fork("rollBackUnseen"), 15)) {
    yield* rollBackUnseen(choose);
    length /= 3;
  } else if (setup.logFormat && setup.voters > 2 && withProbability(random, 60)) {
    // Later in a run, faults seldom leave a quorum for the successor.
    yield* replaceAmongSegments(choose);
    length /= 2;
  } else if (setup.recovery && setup.voters > 3 && withProbability(random, 30)) {
    yield* loseStateDuringCampaign(choose);
    length /= 2;
  } else if (withProbability(random, 70)) yield* elect(choose);

  let moment = history.lastMoment;
  // Steps count too, so that the run also ends if no member can start.
  for (let steps = 0, end = cluster.events + length; steps < length && cluster.events < end && !hasEnded();) {
    const position = choose.below(totalWeight);
    if (position >= actionsWeight) yield* itemAt(episodes, position - actionsWeight)?.(choose) ?? [];
    else {
      const step = itemAt(actions, position)?.(choose);
      if (step === undefined) continue;
      yield step;
    }
    steps += 1;
    if (history.lastMoment === moment) continue;
    moment = history.lastMoment;
    if (moment !== undefined) yield* reactTo(choose, moment, reactionPercent);
  }
}

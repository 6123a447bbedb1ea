/*
 * All members lose power at once. Unsynced data is lost, torn or replaced by zeros; acknowledged data was synced
 * before.
 *
 * Disks are slow before some of the losses, so that more data is unsynced. Members restart one after another, so that
 * those that lost most may elect a leader among themselves.
 */

import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import { type GenerationContext, inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { type Episode, episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "crash-recover-all",
  why: "After a power loss of all members every acknowledged write still exists, because a majority had synced it.",
  reaches: ["disk/torn-write-cut", "raft/leader-inherited-uncommitted-entries"],
  faults: (context) => {
    const random = context.random.fork("losses");
    return episodes(random.fork("times"), context, { quietMs: 6_000, lengthMs: 1_500 }).flatMap((episode, number) =>
      loss(episode, { ...context, random: random.fork(`episode/${number}`) }),
    );
  },
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});

function loss({ fromMs, untilMs }: Episode, { random, members, pace, safetyMs }: GenerationContext): PlannedFault[] {
  const slow = pace.hasExactTiming ? members.filter(() => withProbability(random, 40)) : [];
  const slowByMs = between(random, { min: 20, max: 400 });
  const together = withProbability(random, 40);
  const back = members.map((name): PlannedFault => {
    const lateMs = between(random, { min: 0, max: 3_000 });
    return at(Math.min(untilMs + lateMs, safetyMs - 1)).restart(name);
  });
  return [
    ...slow.map((name) => at(Math.max(0, fromMs - 1_000)).slowDisk(name, slowByMs)),
    at(fromMs).powerLossOfAll(),
    ...slow.map((name) => at(untilMs).slowDisk(name, 0)),
    ...(together ? [at(untilMs).restart("all")] : back),
  ].sort((a, b) => a.atMs - b.atMs);
}

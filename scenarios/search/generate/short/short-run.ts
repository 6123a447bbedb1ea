/*
 * Generates a short run of mixed-everything: a few dozen operations and about ten election timeouts.
 *
 * The cost of a run depends on its operations and ticks, not on its simulated time. So elections take few ticks, and
 * ticks are long: leases still expire, and the seconds that the checks allow for catching up cost few events.
 */
import type { Random } from "../../../../core/index.ts";
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { profiles } from "../../../plan/profile.ts";
import type { GenerationContext, ShortRun, Workload } from "../../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { electionMsOf } from "../sequence.ts";
import { joinTopics, type Topic } from "../topic.ts";
import { generateRareTuning } from "../tuning.ts";
import { withVisiblePauses } from "../visible-pauses.ts";
import { combinedMix, combinedSources } from "../workload/combined.ts";
import { usersAndRights } from "../workload/users.ts";
import { denseFaults } from "./dense-faults.ts";
import { generateTopics } from "./topics.ts";

export function generateShortRun(random: Random): ShortRun {
  const topics = generateTopics(random.fork("topics"), profiles.sim.pace);
  const topic = joinTopics(topics);
  const link = topics.find((each) => each.link !== undefined)?.link;
  const timers = { tickMs: oneOf(random, [100, 150, 200]), electionTicks: oneOf(random, [4, 5]) };
  const config = { ...generateRareTuning(random.fork("rare")), ...timers, ...topic.config };
  // From an offset of 17 minutes on, incarnation numbers exceed 31 bits, as those of real members do.
  const clockOffsetMsMax = oneOf(random.fork("clocks"), [0, 2_000_000]);
  const lengthMs = between(random, { min: 6, max: 13 }) * timers.tickMs * timers.electionTicks;
  const { voters = [3, 3, 3, 3, 3, 5], spares = 0, memberConfig = () => ({}), durationMs = 0 } = topic;
  return {
    safetyMs: Math.max(lengthMs, durationMs),
    cluster: { voters, spares, config, memberConfig, clockOffsetMsMax },
    ...(link === undefined ? undefined : { link }),
    workload: workloadOf(topic, random.fork("workload")),
    faults: (context) => faultsOf(topic, context),
  };
}

function workloadOf(topic: Topic, random: Random): Workload {
  if (topic.hasUsers === true) return usersAndRights({ operationsPerSecond: oneOf(random, [20, 35]) });
  // Most bugs need the right faults and few operations. A race between requests needs many.
  const operationsPerSecond = oneOf(random, [5, 5, 8, 8, 14, 30]);
  const sources = [...(topic.sources ?? []), ...combinedSources];
  const watchers = topic.watchers ?? random.below(3);
  const workload = combinedMix({ operationsPerSecond, keys: 6, watchers, sources });
  if (topic.keepsClients !== true && withProbability(random, 50)) return workload;
  // Most clients stay with their member, so that it gets requests while it is isolated and right after a restart.
  return (context) => {
    const { clients, watches } = workload(context);
    return { clients: clients.map((client) => ({ ...client, failover: client.client <= 2 })), watches };
  };
}

function faultsOf({ hasUsers, classes = [], editFaults }: Topic, context: GenerationContext): readonly PlannedFault[] {
  // The first leader is elected after one to two election timeouts. Root then needs time to create the users.
  const setupMs = hasUsers === true ? 2_000 : 0;
  const fromMs = setupMs + electionMsOf(context) + context.random.fork("first").below(2 * electionMsOf(context));
  const dense = denseFaults(context, { fromMs, classes, isAllowed: () => true });
  const faults = editFaults?.(dense, context) ?? dense;
  return context.config.leaseReads ? withVisiblePauses(faults) : faults;
}

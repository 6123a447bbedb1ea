/*
 * Generates a short run of mixed-everything: a few dozen operations and about ten election timeouts.
 *
 * The cost of a run depends on its operations and ticks, not on its simulated time. So elections take few ticks, and
 * ticks are long: leases still expire, and the seconds that the checks allow for catching up cost few events.
 */
import { type MemberConfig, type Random, withFields } from "../../core/index.ts";
import type { PlannedFault } from "../plan/faults.ts";
import type { GenerationContext, ShortRun, Workload } from "../plan/scenario.ts";
import { between, oneOf, withProbability } from "../random-values.ts";
import { denseFaults, electionMsOf } from "./dense-faults.ts";
import { generateTopics, type Topic } from "./topics.ts";
import { generateRareTuning } from "./tuning.ts";
import { withVisiblePauses } from "./visible-pauses.ts";
import { combinedMix, combinedSources } from "./workload/combined.ts";
import { usersAndRights } from "./workload/users.ts";

export function generateShortRun(random: Random): ShortRun {
  const topics = generateTopics(random.fork("topics"));
  const timers = { tickMs: oneOf(random, [100, 150, 200]), electionTicks: oneOf(random, [4, 5]) };
  const config: Partial<MemberConfig> = { ...generateRareTuning(random.fork("rare"), "sim"), ...timers };
  // From an offset of 17 minutes on, incarnation numbers exceed 31 bits, as those of real members do.
  const clockOffsetMsMax = oneOf(random.fork("clocks"), [0, 2_000_000]);
  const cluster: ShortRun["cluster"] = { voters: [3, 3, 3, 3, 3, 5], config, clockOffsetMsMax };
  for (const topic of topics) {
    Object.assign(config, topic.config);
    Object.assign(cluster, topic.cluster);
  }
  const lengthMs = between(random, { min: 6, max: 13 }) * timers.tickMs * timers.electionTicks;
  const link = topics.find((topic) => topic.link !== undefined)?.link;
  return {
    safetyMs: Math.max(lengthMs, ...topics.map(({ safetyMsMin = 0 }) => safetyMsMin)),
    cluster,
    ...(link === undefined ? undefined : { link }),
    workload: workloadOf(topics, random.fork("workload")),
    faults: (context) => faultsOf(topics, context),
  };
}

function workloadOf(topics: readonly Topic[], random: Random): Workload {
  if (topics.some(({ hasUsers }) => hasUsers)) return usersAndRights({ operationsPerSecond: oneOf(random, [20, 35]) });
  // Most bugs need the right faults and few operations. A race between requests needs many.
  const operationsPerSecond = oneOf(random, [5, 5, 8, 8, 14, 30]);
  const own = topics.flatMap(({ sources = [] }) => sources);
  const sources = [...own, ...combinedSources];
  const watchers = topics.find((topic) => topic.watchers !== undefined)?.watchers ?? random.below(3);
  const workload = combinedMix({ operationsPerSecond, keys: 6, watchers, sources });
  if (!topics.some(({ keepsClients }) => keepsClients) && withProbability(random, 50)) return workload;
  // Most clients stay with their member, so that it gets requests while it is isolated and right after a restart.
  return (context) => {
    const { clients, watches } = workload(context);
    return { clients: clients.map((client) => withFields(client, { failover: client.client <= 2 })), watches };
  };
}

function faultsOf(topics: readonly Topic[], context: GenerationContext): readonly PlannedFault[] {
  // The first leader is elected after one to two election timeouts. Root then needs time to create the users.
  const setupMs = topics.some(({ hasUsers }) => hasUsers) ? 2_000 : 0;
  const fromMs = setupMs + electionMsOf(context) + context.random.fork("first").below(2 * electionMsOf(context));
  const classes = topics.flatMap((topic) => topic.classes ?? []);
  let faults: readonly PlannedFault[] = denseFaults(context, { fromMs, classes, isAllowed: () => true });
  for (const { editFaults } of topics) faults = editFaults?.(faults, context) ?? faults;
  return context.config.leaseReads ? withVisiblePauses(faults) : faults;
}

/*
 * Calls that lie close to the faults of a run. Calls are most of the cost of a simulated run, and few of those in a steady
 * load meet a fault. So each fault gets a few clients of its own, which make some calls and end.
 */
import type { Random } from "../../../core/index.ts";
import { gets } from "../../generate/workload/register.ts";
import type { PlannedCall, PlannedClient } from "../../plan/plan.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { oneOf, shuffled, someOf, withProbability } from "../../random-values.ts";
import { isOffered, type StoreRequest, storeWorkloads } from "../../workload/index.ts";
import type { Encounter, Offer } from "../../workload/workload.ts";
import {
  afterNews,
  around,
  backlog,
  beforeRepair,
  committing,
  compared,
  eachSide,
  flood,
  type Moment,
  meetingWrites,
  missed,
  momentsOf,
  several,
} from "./aims.ts";
import { type LoadShape, newKeys, writes } from "./store-load.ts";
import { clientsOf, lastNumbersOf, timeoutMs, type Volley } from "./volleys.ts";

/** Further moments of a run would cost too many calls. */
const momentsMax = 16;
/** A longer run gets more calls, so that each fault meets as many calls as in a short run. */
const stretched = (limit: number, { stretch = 1 }: LoadShape): number => limit * stretch;
/** A light run takes one of these as the limit of its small volleys. */
const aimedCallsMax = [12, 16, 24, 32] as const;
/** Of each of two clients, after the healing. They end with the first one that succeeds. */
const probeCalls = 40;

/** Returns the clients that follow the given ones. */
export type AimedLoad = (
  others: readonly PlannedClient[],
  context: GenerationContext,
  shape: LoadShape,
) => PlannedClient[];

const aimed =
  (
    volleysOf: (moments: readonly Moment[], context: GenerationContext, shape: LoadShape) => readonly Volley[],
  ): AimedLoad =>
  (others, given, shape) => {
    const context = { ...given, random: given.random.fork("aimed") };
    return clientsOf(
      volleysOf(momentsOf(context).slice(0, stretched(momentsMax, shape)), context, shape),
      others,
      shape,
      context,
    );
  };

/** All calls of a light run from its first fault on. */
export const nearFaults = aimed((moments, context, shape) => {
  const { random } = context;
  // Each run spends its calls on other aims.
  const aims = [
    { aim: meetingWrites, percent: 100 },
    { aim: around, percent: 80 },
    { aim: eachSide, percent: oneOf(random, [0, 30, 80]) },
    { aim: missed, percent: oneOf(random, [20, 50, 90]) },
    { aim: afterNews, percent: oneOf(random, [0, 15, 70]) },
    { aim: beforeRepair, percent: oneOf(random, [0, 30, 80]) },
    { aim: compared, percent: oneOf(random, [0, 20, 60]) },
  ];
  const offers = moments.flatMap((moment) =>
    aims.flatMap(({ aim, percent }) => (withProbability(random, percent) ? [aim(moment, context, shape)] : [])),
  );
  let left = stretched(oneOf(random, aimedCallsMax), shape);
  const volleys = shuffled(random, offers).flatMap((offer) => {
    const calls = offer.reduce((sum, volley) => sum + volley.calls, 0);
    if (calls > left) return [];
    left -= calls;
    return offer;
  });
  return [...volleys, ...backlogsOf(moments, context, shape), ...probesOf(context)];
});

/** All calls of a run in which the majority changes again and again. They look for lost writes, or for stale reads. */
export const onEachSide = aimed((moments, context, shape) => {
  const aims = oneOf(context.random, [[eachSide], [eachSide], [beforeRepair, around], [beforeRepair, afterNews]]);
  const first = moments.slice(0, stretched(10, shape));
  const volleys = first.flatMap((moment) => aims.flatMap((aim) => aim(moment, context, shape)));
  return [...volleys, ...backlogsOf(moments, context, shape), ...probesOf(context)];
});

/** All calls of a run in which nodes fall far behind. */
export const backlogs = aimed((moments, context, shape) => [
  ...moments.flatMap((moment) => backlog(moment, context, shape)),
  ...moments.flatMap((moment) => meetingWrites(moment, context, shape).slice(0, 1)),
  ...probesOf(context),
]);

/** All calls of a run whose power losses interrupt commits. */
export const commits = aimed((moments, context, shape) => [
  ...moments.flatMap((moment) => committing(moment, context, shape)),
  ...probesOf(context),
]);

/** A backlog doubles the calls of a light run, so most of them have none. */
function backlogsOf(moments: readonly Moment[], context: GenerationContext, shape: LoadShape): readonly Volley[] {
  const { random } = context;
  const absences = moments.filter(({ absence }) => absence !== undefined);
  return someOf(random, absences, withProbability(random, 35) ? stretched(1, shape) : 0).flatMap((it) =>
    backlog(it, context, shape),
  );
}

/** The writes that prove progress after the healing. They overwrite no key in which the nodes may differ. */
const probesOf = ({ safetyMs, callsUntilMs }: GenerationContext): Volley[] =>
  several(2, () => ({ fromMs: safetyMs, untilMs: callsUntilMs, calls: probeCalls, sources: [newKeys(1)] }));

/** Writes before the first fault, because a store that is slow to recover may acknowledge nothing until the healing. */
export const opening = aimed((_, __, { sources }) => [{ fromMs: 0, calls: 5, sources: [writes(4), ...sources] }]);

/** Even a steady load is too thin to meet an operation, the first moment of a new leader, or the last one of an old leader. */
export const besideSteady = aimed((moments, context, shape) =>
  moments.flatMap((moment, position) => [
    ...meetingWrites(moment, context, shape),
    ...(moment.absence?.target === "leader" ? afterNews(moment, context, shape) : []),
    ...(moments[position - 1]?.absence?.target === "leader" ? beforeRepair(moment, context, shape) : []),
  ]),
);

/** Hundreds of calls at once, at two of the faults. */
export const floods = aimed((moments, context, shape) =>
  someOf(context.random, moments, 2).flatMap((moment) => flood(moment, context, shape)),
);

/** Rounds of calls that overlap on few keys: at the start, and at some faults. */
const crowds = aimed((moments, { random }) =>
  [0, ...someOf(random, moments, 2).map(({ atMs }) => atMs)].flatMap((atMs) => {
    const [calls, roundMs] = [atMs === 0 ? 32 : 6, oneOf(random, [16, 32])];
    return several(12, () => {
      const fromMs = atMs + random.below(roundMs);
      return { fromMs, untilMs: fromMs + calls * roundMs, calls, sources: [writes(7), gets(1)] };
    });
  }),
);

/** So many encounters run side by side, and so many follow each other from the start of the run. */
const encounterCounts = { series: 4, each: 24 };

/** Each series has its own clients. After a fault they are late for a while, and their calls race. */
const encounters =
  (encounterOf: (random: Random, name: string) => Encounter<StoreRequest>): AimedLoad =>
  (others, { random: ofRun, members, safetyMs }) => {
    const random = ofRun.fork("encounters");
    let { lastClient, lastId } = lastNumbersOf(others);
    return several(encounterCounts.series, () => {
      const byClient: PlannedCall[][] = [];
      for (let [left, fromMs] = [encounterCounts.each, 0]; left > 0 && fromMs < safetyMs; left--) {
        const { calls, lengthMs } = encounterOf(random, `e${lastId + 1}`);
        for (const [position, { afterMs, request }] of calls.entries()) {
          const call = { id: ++lastId, atMs: fromMs + afterMs, operation: request };
          byClient[position] = [...(byClient[position] ?? []), call];
        }
        fromMs += lengthMs;
      }
      return byClient;
    })
      .flat()
      .map((calls) => ({ client: ++lastClient, home: random.below(members.length), timeoutMs, failover: true, calls }));
  };

/** The workloads of a store for which each run gets hundreds of calls that overlap. */
export const contendedOf = (store: Offer) => storeWorkloads.filter((it) => it.needsContention && isOffered(it, store));

/** The calls that overlap, for the workloads that need them. A crowd would disturb encounters, so a run has only one of them. */
export const contention =
  (store: Offer): AimedLoad =>
  (others, context, shape) => {
    const random = context.random.fork("contention");
    return someOf(random, contendedOf(store), 1).flatMap(({ encounterOf }) =>
      encounterOf !== undefined && withProbability(random, 75)
        ? encounters((...args) => encounterOf(store, ...args))(others, context, shape)
        : crowds(others, context, shape),
    );
  };

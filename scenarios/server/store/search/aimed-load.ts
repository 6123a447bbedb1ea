/*
 * Calls that lie close to the faults of a run. Calls are most of the cost of a simulated run, and few of those in a steady
 * load meet a fault. So each fault gets a few clients of its own, which make some calls and end. A call that hangs then
 * delays no other.
 */
import type { Random } from "../../../../core/index.ts";
import { electionMsOf } from "../../../generate/sequence.ts";
import { positionOf } from "../../../generate/workload/mix.ts";
import { gets } from "../../../generate/workload/register.ts";
import { keyNames, type OperationSource } from "../../../generate/workload/source.ts";
import { isRepair, type PlannedFault } from "../../../plan/faults.ts";
import type { PlannedCall, PlannedClient } from "../../../plan/plan.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { isOffered, type StoreRequest, storeWorkloads } from "../../../workload/index.ts";
import type { Encounter, Offer } from "../../../workload/workload.ts";
import { type LoadShape, largeWrites, newKeys, writes } from "./store-load.ts";

/** The calls of one client. */
interface Volley {
  readonly fromMs: number;
  /** The calls are spread evenly until then. Absent: each follows the answer to the last. */
  readonly untilMs?: number;
  readonly calls: number;
  readonly sources: readonly OperationSource[];
  /** The position of the node at which the client stays. Absent: it begins anywhere, and moves on after an error. */
  readonly staysAt?: number;
  /** With `staysAt`: each call waits for a new line in the log of that node. */
  readonly followsLog?: true;
}

/** Chooses the volleys for the faults of one moment, and for the time until the next one. */
type Aim = (moment: Moment, context: GenerationContext, shape: LoadShape) => readonly Volley[];

interface Moment {
  readonly atMs: number;
  readonly nextMs: number;
  readonly faults: readonly PlannedFault[];
}

const several = <Item>(count: number, make: () => Item): Item[] => Array.from({ length: count }, make);

/** Calls that are in flight together when the fault comes, or soon after it. */
const around: Aim = ({ atMs }, context, { sources }) => {
  const { random } = context;
  const fromMs = atMs + oneOf(random, [-upTo(random, 8), upTo(random, 32), upTo(random, electionMsOf(context))]);
  return several(oneOf(random, [1, 1, 3]), () => ({ fromMs, calls: oneOf(random, [1, 2]), sources }));
};

/** An operation takes a few milliseconds. No later write hides the loss of a new key. */
const duringOperations: Aim = ({ atMs, faults }, { random }) =>
  faults.some(({ fault }) => fault.fault === "operation")
    ? several(3, () => ({ fromMs: atMs + upTo(random, 8) - 2, calls: 2, sources: [newKeys(1), writes(1)] }))
    : [];

/**
 * A write at each node as a fault begins, of which a deposed leader may keep one. Another write follows when the others
 * have had time for an election. No later write hides the loss of these new keys.
 */
const eachSide: Aim = ({ atMs, nextMs, faults }, context) => {
  const { random, members } = context;
  if (faults.every(({ fault }) => isRepair(fault))) return [];
  const sources = [newKeys(1)];
  const fromMs = atMs + oneOf(random, [-upTo(random, 8), 1 + upTo(random, 32), 1 + upTo(random, 32)]);
  const early = members.map((_, staysAt) => ({ fromMs, calls: 1, sources, staysAt }));
  const lateMs = nextMs - upTo(random, (nextMs - atMs) >> 2);
  const late = someOf(random, early, 2).map((volley) => ({ ...volley, fromMs: lateMs }));
  return nextMs - atMs < electionMsOf(context) >> 1 ? early : [...early, ...late];
};

/** A few calls that a node misses. */
const missed: Aim = ({ atMs, nextMs }, context, { sources }) => {
  const { random } = context;
  if (nextMs - atMs < electionMsOf(context) >> 1) return [];
  const fromMs = between(random, { min: atMs, max: (atMs + nextMs) >> 1 });
  return [{ fromMs, untilMs: nextMs, calls: upTo(random, 8), sources }];
};

/** So many writes that the nodes may cut their logs, mostly while one of them is away. */
const backlog: Aim = ({ atMs, nextMs }, { random }) => {
  const fromMs = between(random, { min: atMs, max: (atMs + nextMs) >> 1 });
  return [
    { fromMs, untilMs: (fromMs + nextMs) >> 1, calls: between(random, { min: 24, max: 48 }), sources: [writes(1)] },
  ];
};

/** A write, and then a read at each node, before the next fault can cure a node that has old data. */
const compared: Aim = ({ atMs, nextMs }, context) => {
  const { random, members } = context;
  if (nextMs - atMs < 100) return [];
  const fromMs = between(random, { min: atMs, max: nextMs - 100 });
  const readers = members.map((_, staysAt) => ({ fromMs: fromMs + 80, calls: 1, sources: [gets(1)], staysAt }));
  return [{ fromMs, calls: 1, sources: [writes(1)] }, ...readers];
};

/** Calls just after a node has logged a change. A new leader, for example, may answer wrongly for a few milliseconds. */
const afterNews: Aim = ({ atMs, nextMs }, context, { sources }) => {
  const { random, members } = context;
  if (nextMs - atMs < electionMsOf(context) >> 2) return [];
  const volley = { fromMs: atMs, calls: 3, sources: withProbability(random, 70) ? [gets(1)] : sources };
  const readers = members.map((_, staysAt): Volley => ({ ...volley, staysAt, followsLog: true }));
  // Without a write just before the fault, an old state would give the right answer too.
  return [{ fromMs: atMs - 4 - upTo(random, 32), calls: 2, sources: [writes(1)] }, ...readers];
};

/** Fills windows, batches and queues, and makes megabytes of state if the store takes large values. */
const flood: Aim = ({ atMs }, { random }, { valueBytesMax = 1_024 }) => {
  const fromMs = atMs + oneOf(random, [-upTo(random, 64), upTo(random, 512)]);
  const sources = [largeWrites(1, Math.min(valueBytesMax, oneOf(random, [100, 16_000, 16_000])))];
  return several(between(random, { min: 150, max: 300 }), () => ({ fromMs, calls: 1, sources }));
};

/** Further moments of a run would cost too many calls. */
const momentsMax = 16;
/** A longer run gets more calls, so that each fault meets as many calls as in a short run. */
const stretched = (limit: number, { stretch = 1 }: LoadShape): number => limit * stretch;
/** A light run takes one of these as the limit of its small volleys. */
const aimedCallsMax = [12, 16, 24, 32] as const;
/** Of each of two clients, after the healing. They end with the first one that succeeds. */
const probeCalls = 40;
const timeoutMs = 2_000;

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
    { aim: duringOperations, percent: 100 },
    { aim: around, percent: 80 },
    { aim: eachSide, percent: oneOf(random, [0, 30, 80]) },
    { aim: missed, percent: oneOf(random, [20, 50, 90]) },
    { aim: afterNews, percent: oneOf(random, [0, 15, 70]) },
    { aim: compared, percent: oneOf(random, [0, 20, 60]) },
  ];
  const offers = moments.flatMap((moment) =>
    aims.flatMap(({ aim, percent }) => (withProbability(random, percent) ? [aim(moment, context, shape)] : [])),
  );
  let left = stretched(oneOf(random, aimedCallsMax), shape);
  const volleys = someOf(random, offers, offers.length).flatMap((offer) => {
    const calls = offer.reduce((sum, volley) => sum + volley.calls, 0);
    if (calls > left) return [];
    left -= calls;
    return offer;
  });
  return [...volleys, ...backlogsOf(moments, context, shape), ...probesOf(context)];
});

/** All calls of a run in which the majority changes again and again. */
export const onEachSide = aimed((moments, context, shape) => [
  ...moments.slice(0, stretched(10, shape)).flatMap((moment) => eachSide(moment, context, shape)),
  ...backlogsOf(moments, context, shape),
  ...probesOf(context),
]);

function backlogsOf(moments: readonly Moment[], context: GenerationContext, shape: LoadShape): readonly Volley[] {
  const { random } = context;
  const outages = moments.filter(
    ({ atMs, nextMs, faults }) =>
      nextMs - atMs >= electionMsOf(context) && !faults.every(({ fault }) => isRepair(fault)),
  );
  return someOf(random, outages, oneOf(random, [0, 0, 0, 1, 1, 2])).flatMap((it) => backlog(it, context, shape));
}

/** The writes that prove progress after the healing. */
const probesOf = ({ safetyMs, callsUntilMs }: GenerationContext): Volley[] =>
  several(2, () => ({ fromMs: safetyMs, untilMs: callsUntilMs, calls: probeCalls, sources: [writes(1)] }));

/** Writes before the first fault, because a store that is slow to recover may acknowledge nothing until the healing. */
export const opening = aimed((_, __, { sources }) => [{ fromMs: 0, calls: 5, sources: [writes(4), ...sources] }]);

/** Even a steady load is too thin to meet an operation. */
export const nearOperations = aimed((moments, context, shape) =>
  moments.flatMap((moment) => duringOperations(moment, context, shape)),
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

/** Lasting faults begin with the run, and have no moment. Calls would use up the syncs for which an interrupt waits. */
function momentsOf({ faults: all = [], safetyMs }: GenerationContext): Moment[] {
  const awaitsSync = ({ fault }: PlannedFault): boolean => fault.fault === "interrupt" && fault.after === "synced";
  const faults = all.filter((planned) => !awaitsSync(planned));
  const timesMs = [...new Set(faults.map(({ atMs }) => atMs))].filter((ms) => ms > 0);
  return timesMs.map((atMs, position) => ({
    atMs,
    nextMs: timesMs[position + 1] ?? safetyMs,
    faults: faults.filter((planned) => planned.atMs === atMs),
  }));
}

const lastNumbersOf = (clients: readonly PlannedClient[]) => ({
  lastClient: clients.reduce((last, { client }) => Math.max(last, client), 0),
  lastId: clients.flatMap(({ calls }) => calls).reduce((last, { id }) => Math.max(last, id), 0),
});

function clientsOf(
  volleys: readonly Volley[],
  others: readonly PlannedClient[],
  shape: LoadShape,
  context: GenerationContext,
) {
  const { random, members } = context;
  const keys = keyNames(shape.keys);
  let { lastClient, lastId } = lastNumbersOf(others);
  return volleys.map(({ fromMs, untilMs = fromMs, calls, sources, staysAt, followsLog }): PlannedClient => {
    const client = ++lastClient;
    const generators = sources.map((source) => source.begin({ client, keys }));
    const weights = sources.map(({ weight }) => weight);
    const total = weights.reduce((sum, weight) => sum + weight, 0);
    return {
      ...{ client, home: staysAt ?? random.below(members.length), timeoutMs, failover: staysAt === undefined },
      ...(followsLog && { followsLog }),
      calls: Array.from({ length: calls }).flatMap((_, step) => {
        const atMs = Math.max(0, fromMs + Math.floor((step * (untilMs - fromMs)) / calls));
        const operation = generators[positionOf(weights, random.below(total))]?.({ callId: ++lastId, random });
        return operation === undefined ? [] : { id: lastId, atMs, operation };
      }),
    };
  });
}

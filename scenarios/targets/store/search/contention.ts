/*
 * The hundreds of overlapping calls that some workloads need in each run. An anomaly of isolation, for example, needs no fault.
 */
import type { Random } from "../../../../core/index.ts";
import type { PlannedCall, PlannedClient } from "../../../plan/plan.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { oneOf, someOf, withProbability } from "../../../random-values.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { isOffered, type StoreRequest, storeWorkloads } from "../../../workloads/index.ts";
import type { Encounter, Offer } from "../../../workloads/workload.ts";
import { several } from "./scene.ts";
import { type LoadShape, writes } from "./store-load.ts";
import { clientsOf, lastNumbersOf, timeoutMs, type Volley } from "./volleys.ts";

/** Returns the clients that follow the given ones. */
type FurtherLoad = (others: readonly PlannedClient[], context: GenerationContext, shape: LoadShape) => PlannedClient[];

/** Calls that overlap on few keys: at the start, and at some faults. */
const crowds = ({ random, faults = [] }: GenerationContext): Volley[] =>
  [0, ...someOf(random, faults, 2).map(({ atMs }) => atMs)].flatMap((atMs) => {
    const [calls, everyMs] = [atMs === 0 ? 32 : 6, oneOf(random, [16, 32])];
    return several(12, () => {
      const fromMs = atMs + random.below(everyMs);
      return { fromMs, untilMs: fromMs + calls * everyMs, calls, sources: [writes(7), gets(1)] };
    });
  });

/** So many encounters run side by side, and so many follow each other from the start of the run. */
const encounterCounts = { series: 4, each: 24 };

/** Each series has its own clients. After a fault they are late for a while, and their calls race. */
const encounters =
  (encounterOf: (random: Random, name: string) => Encounter<StoreRequest>): FurtherLoad =>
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
  (store: Offer): FurtherLoad =>
  (others, context, shape) => {
    const random = context.random.fork("contention");
    return someOf(random, contendedOf(store), 1).flatMap(({ encounterOf }) =>
      encounterOf !== undefined && withProbability(random, 75)
        ? encounters((...args) => encounterOf(store, ...args))(others, context, shape)
        : clientsOf(crowds(context), others, shape, context),
    );
  };

/*
 * The features of the store scope. ../../steps/feature-mix.ts chooses those of a run.
 */
import type { Random } from "../../../../core/index.ts";
import { between } from "../../../../scenarios/random-values.ts";
import { type Feature, featureSteps, type MixView } from "../../steps/feature-mix.ts";
import type { StoreSetup, StoreStep } from "../plan.ts";
import * as act from "./actions.ts";
import { Choices, type WorldView } from "./choices.ts";
import { interruptedOperation } from "./interruptions.ts";
import * as operations from "./operations.ts";
import { withTwinCalls } from "./twins.ts";

const { byClient, byOperator, atMember } = act;

const snapshots: Feature<Choices, StoreStep> = { percent: 55, actions: [[3, act.catchUpBySnapshot]] };

// biome-ignore format: the weights of a feature stay together
const features: readonly Feature<Choices, StoreStep>[] = [
  { percent: 100, actions: [[5, byClient(operations.put)], [1, act.shortTick]] },
  { percent: 70, actions: [[2, byClient(operations.deleteRange)]] },
  { percent: 40, isDeep: true, actions: [[4, byClient(operations.txn)], [1, byClient(operations.rewritingTxn)]] },
  { percent: 25, actions: [[2, byClient(act.someKeys)]] },
  { percent: 50, actions: [[5, byClient(operations.read)]] },
  { percent: 15, actions: [[1, atMember("inspect")]] },
  { percent: 45, actions: [[2, act.compaction]] },
  {
    percent: 45, isDeep: true, first: act.writes, last: act.twinWatches,
    actions: [
      [2, (choose) => act.watches(choose)], [3, act.streamStep], [1, act.slowClient], [1, act.endedWatch],
      [2, act.shortTick],
    ],
  },
  {
    percent: 35, isDeep: true, first: act.grantLeases,
    actions: [[4, byClient(operations.leaseCall)], [1, act.longTick], [1, act.agingLease]],
  },
  {
    percent: 25, isDeep: true, first: act.enableAuthentication,
    actions: [
      [5, byOperator(operations.userChange)], [1, act.overtakenLogin], [1, act.agingToken],
      [2, byClient(operations.query)], [1, byClient(operations.put)], [2, act.sharedLease],
      [2, byClient(operations.sparseTxn)],
    ],
  },
  { percent: 8, actions: [[4, byOperator(operations.alarmChange)], [2, act.changeSpace], [2, act.longTick]] },
  { percent: 8, isDeep: true, actions: [[8, byOperator(operations.memberListChange)]] },
  { percent: 8, isDeep: true, actions: [[12, byOperator(operations.versionChange)]] },
  { percent: 8, actions: [[1, act.manyWatches]] },
  { percent: 30, actions: [[2, act.interruptedWork]] },
  { percent: 20, actions: [[2, act.overtakenReads]] },
  { percent: 20, actions: [[2, interruptedOperation]] },
  { percent: 20, actions: [[2, act.changePace], [1, atMember("snapshot")]] },
  { percent: 40, actions: [[1, (choose) => act.crash(choose)], [1, atMember("commit")]], last: act.crash },
  snapshots,
  { percent: 8, actions: [[2, act.restore]] },
  { percent: 12, actions: [[10, byClient(operations.doubtfulRequest)]] },
];

/** A sole member crashes in place of a snapshot, so that a seed has the same pair with any setup. */
const featuresOfOne = features.map((feature): typeof snapshots =>
  feature === snapshots ? { percent: 0, actions: [[1, (choose) => act.crash(choose)]] } : feature,
);

const stepCounts = { short: { min: 8, max: 34 }, long: { min: 80, max: 200 }, large: { min: 8, max: 20 } };

export function* generateSteps(
  random: Random,
  world: WorldView & MixView & { readonly setup: StoreSetup },
): Iterable<StoreStep> {
  const choose = new Choices(random, world);
  const { size, n2 } = world.setup;
  if (size === "large" && choose.state.kv.changes.length < 1_000) yield* act.manyKeys(choose);
  const steps = between(random, stepCounts[size]);
  yield* withTwinCalls(choose, featureSteps(choose, n2 === undefined ? featuresOfOne : features, { ...world, steps }));
}

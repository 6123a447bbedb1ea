/*
 * Generates the steps of a run by swarm testing: each run uses only some features, and one of them much more than the
 * others. A run that used all features would be too short to reach the deep states of any.
 * Source: Groce et al., Swarm Testing (2012).
 */
import type { Random } from "../../../core/index.ts";
import { between } from "../../../scenarios/random-values.ts";
import type { StoreStep } from "../plan.ts";
import * as act from "./actions.ts";
import { Choices, type WorldView } from "./choices.ts";
import * as operations from "./operations.ts";

interface Feature {
  /** The share of runs that use the feature. */
  readonly percent: number;
  readonly actions: readonly (readonly [weight: number, action: act.Action])[];
  /** Steps before and after the random ones. */
  readonly first?: (choose: Choices) => Iterable<StoreStep>;
  readonly last?: (choose: Choices) => Iterable<StoreStep>;
  /** Has a state of its own, which only many steps explore. */
  readonly isDeep?: true;
  readonly needsTwoMembers?: true;
}

const { byClient, byOperator, atMember } = act;

// biome-ignore format: the weights of a feature stay together
const features: readonly Feature[] = [
  { percent: 100, actions: [[5, byClient(operations.put)], [1, act.shortTick]] },
  { percent: 70, actions: [[2, byClient(operations.deleteRange)]] },
  { percent: 40, isDeep: true, actions: [[4, byClient(operations.txn)]] },
  { percent: 25, actions: [[2, byClient(act.someKeys)]] },
  { percent: 50, actions: [[5, byClient(operations.read)]] },
  { percent: 15, actions: [[1, atMember("inspect")]] },
  { percent: 45, actions: [[2, act.compaction]] },
  {
    percent: 45, isDeep: true, first: act.writes,
    actions: [[2, (choose) => act.watches(choose)], [3, act.streamStep], [1, act.slowClient], [2, act.shortTick]],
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
  { percent: 30, actions: [[2, act.interruptedWork]] },
  { percent: 20, actions: [[2, act.overtakenReads]] },
  { percent: 20, actions: [[2, act.changePace], [1, atMember("snapshot")]] },
  { percent: 40, actions: [[1, (choose) => act.crash(choose)], [1, atMember("commit")]], last: act.crash },
  { percent: 55, actions: [[3, act.catchUpBySnapshot]], needsTwoMembers: true },
  { percent: 8, actions: [[2, act.restore]] },
  { percent: 12, actions: [[10, byClient(operations.doubtfulRequest)]] },
];

const stepCounts = { short: { min: 10, max: 40 }, long: { min: 80, max: 200 }, large: { min: 8, max: 20 } };
const focusFactor = 3;

export function* generateSteps(random: Random, world: WorldView): Iterable<StoreStep> {
  const choose = new Choices(random, world);
  const { size, n2 } = world.setup;
  const used = features.filter(
    ({ percent, needsTwoMembers }) => choose.percent(percent) && (n2 !== undefined || !needsTwoMembers),
  );
  const focus = choose.anyOf(choose.percent(60) ? used.filter(({ isDeep }) => isDeep) : used);
  // Each action appears as often as its weight says.
  const mix: act.Action[] = [];
  for (const feature of used) {
    for (const [weight, action] of feature.actions) {
      for (let copies = feature === focus ? weight * focusFactor : weight; copies > 0; copies--) mix.push(action);
    }
  }
  const anyAction = (other: () => Iterable<StoreStep>) => choose.anyOf(mix)?.(choose, other) ?? [];
  if (size === "large" && choose.state.kv.changes.length < 1_000) yield* act.manyKeys(choose);
  // A variation continues directly from the moment that it varies.
  if (world.performed === 0) for (const { first } of used) yield* first?.(choose) ?? [];
  const steps = between(random, stepCounts[size]);
  for (let left = Math.max(steps / 2, steps - world.performed); left > 0; ) {
    for (const step of anyAction(() => anyAction(() => []))) {
      left -= 1;
      yield step;
    }
  }
  for (const { last } of used) yield* last?.(choose) ?? [];
}

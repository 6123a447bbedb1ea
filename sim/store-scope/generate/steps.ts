/*
 * Generates the steps of a run by swarm testing: each run uses only some features, each with its own weight. A run that
 * used all features would be too short to reach the deep states of any. Source: Groce et al., Swarm Testing (2012).
 */
import type { Random } from "../../../core/index.ts";
import { between, oneOf } from "../../../scenarios/random-values.ts";
import { type memberSteps, paces, type StepOperation, type StoreStep } from "../plan.ts";
import { Choices, type Draft, type WorldView } from "./choices.ts";
import * as operations from "./operations.ts";

/** Generates a few steps that belong together. `other` generates the steps of another action of the run. */
type Action = (choose: Choices, other: () => Iterable<StoreStep>) => Iterable<StoreStep>;

interface Feature {
  /** The share of runs that use the feature. */
  readonly percent: number;
  readonly actions: readonly (readonly [weight: number, action: Action])[];
  readonly prepare?: (choose: Choices) => Iterable<StoreStep>;
  readonly needsTwoMembers?: true;
}

const stepCounts = { short: { min: 12, max: 44 }, long: { min: 80, max: 200 }, large: { min: 8, max: 20 } };

export function* generateSteps(random: Random, world: WorldView): Iterable<StoreStep> {
  const choose = new Choices(random, world);
  const { size, n2 } = world.setup;
  const used = features.filter(
    ({ percent, needsTwoMembers }) => choose.percent(percent) && (n2 !== undefined || !needsTwoMembers),
  );
  // Each action appears as often as its weight says.
  const mix: Action[] = [];
  for (const { actions } of used) {
    const factor = oneOf(random, [1, 1, 3]);
    for (const [weight, action] of actions) for (let copies = 0; copies < weight * factor; copies++) mix.push(action);
  }
  const any = (other: () => Iterable<StoreStep>) => choose.anyOf(mix)?.(choose, other) ?? [];
  if (size === "large" && world.state().kv.changes.length < 500) yield* manyKeys(choose);
  for (const { prepare } of used) yield* prepare?.(choose) ?? [];
  const steps = between(random, stepCounts[size]);
  let left = Math.max(steps / 2, steps - world.performed);
  while (left > 0) {
    for (const step of any(() => any(() => []))) {
      left -= 1;
      yield step;
    }
  }
}

const callOf = (choose: Choices, operation: StepOperation, rootPercent = 25, member = choose.member()): StoreStep => ({
  step: "call",
  member,
  operation,
  ...choose.caller(rootPercent),
});

const byClient =
  (operation: (choose: Choices) => StepOperation): Action =>
  (choose) => [callOf(choose, operation(choose))];
const byOperator =
  (operation: (choose: Choices) => StepOperation): Action =>
  (choose) => [callOf(choose, operation(choose), 85)];
const atMember =
  (step: (typeof memberSteps)[number]): Action =>
  (choose) => [{ step, member: choose.member() }];

const tick: StoreStep = { step: "tick", ms: 100 };
const shortTick: Action = () => [tick];

const longTick: Action = (choose) => {
  const ms = oneOf(choose.random, [500, 999, 1_000, 1_000, 2_000, 3_000]);
  return [choose.percent(10) ? { step: "tick", ms, refuseProposals: true } : { step: "tick", ms }];
};

function* watches(choose: Choices, member = choose.member()): Iterable<StoreStep> {
  // Watches that start together share parts of history.
  const revisionBack = choose.percent(10) ? -1 - choose.random.below(3) : choose.revisionBack();
  do {
    const stream = oneOf(choose.random, [1, 1, 2]);
    const step: Draft<Extract<StoreStep, { step: "watch" }>> = {
      step: "watch",
      member,
      stream,
      ...choose.range(25),
      ...choose.caller(40),
    };
    if (choose.percent(70)) step.revisionBack = revisionBack;
    if (choose.percent(15)) step.id = 1 + choose.random.below(3);
    if (choose.percent(35)) step.prevKv = true;
    if (choose.percent(15)) step.noPut = true;
    if (choose.percent(15)) step.noDelete = true;
    if (choose.percent(25)) step.progressNotify = true;
    yield step;
  } while (choose.percent(40));
}

const streamStep: Action = (choose) => {
  const [member, stream] = [choose.member(), oneOf(choose.random, [1, 1, 2])];
  if (choose.percent(20)) return [{ step: "cancel", member, stream, id: choose.random.below(3) }];
  const step = oneOf(choose.random, [
    "progress",
    "progress",
    "progress",
    "stall",
    "stall",
    "receiveOne",
    "resume",
    "close",
  ]);
  return [{ step, member, stream }];
};

function* crash(choose: Choices): Iterable<StoreStep> {
  const member = choose.member();
  if (choose.percent(70)) yield { step: "commit", member };
  yield { step: choose.percent(5) ? "damagedEntry" : "crash", member };
}

function* catchUpBySnapshot(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  yield { step: "pace", member, pace: "cutOff" };
  for (let left = 2 + choose.random.below(5); left > 0; left--) yield* other();
  yield { step: "snapshot", member };
  yield { step: "pace", member, pace: "fast" };
}

/** Begins a write or a catch-up that takes several slices, so that other steps happen in the middle of it. */
function* interruptedWork(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  yield { step: "pace", member, pace: "slow" };
  if (choose.percent(25)) {
    yield* watches(choose, member);
    yield tick;
  } else yield callOf(choose, oneOf(choose.random, [operations.deleteRange, someKeys])(choose), 50, member);
  if (choose.percent(30)) yield* oneOf(choose.random, [crash, compaction])(choose);
  for (let left = 1 + choose.random.below(3); left > 0; left--) yield* other();
  if (choose.percent(70)) yield { step: "pace", member, pace: "fast" };
}

/** Begins reads, and changes the keys and their history before the reads continue. */
function* overtakenReads(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  if (choose.state.kv.changes.length < 4) yield callOf(choose, someKeys(choose), 100);
  yield { step: "pace", member, pace: "holdsReads" };
  let read = operations.read(choose);
  for (let left = oneOf(choose.random, [1, 2, 2, 3, 3, 10]); left > 0; left--) {
    yield callOf(choose, read, 70, member);
    if (choose.percent(40)) read = operations.read(choose);
  }
  yield callOf(choose, oneOf(choose.random, [operations.deleteRange, operations.put, someKeys])(choose), 70);
  yield* other();
  if (choose.percent(70)) yield* compaction(choose);
  if (choose.percent(15)) yield { step: "abandonRead", member };
  yield { step: "pace", member, pace: "fast" };
}

/** Changes a user between the begin of a login and the use of its token. */
function* overtakenLogin(choose: Choices): Iterable<StoreStep> {
  const [member, user] = [choose.member(), choose.user()];
  yield { step: "pace", member, pace: oneOf(choose.random, paces) };
  yield { step: "call", member, operation: operations.login(choose, user) };
  yield callOf(choose, operations.userChange(choose, user), 100);
  if (choose.percent(50)) yield { step: "snapshot", member };
  yield { step: "pace", member, pace: "fast" };
  yield { step: "call", member, operation: operations.put(choose), user, token: "simple" };
}

function* compaction(choose: Choices): Iterable<StoreStep> {
  yield callOf(choose, operations.compact(choose), 85);
  if (choose.percent(60)) yield tick;
}

const restore: Action = (choose) => {
  const step = { step: "restore", member: choose.member(), withLog: choose.percent(50) } as const;
  return [choose.percent(50) ? step : { ...step, bumpRevisions: oneOf(choose.random, [1, 120, 70_000]) }];
};

const changePace: Action = (choose) => [{ step: "pace", member: choose.member(), pace: oneOf(choose.random, paces) }];

const changeSpace: Action = (choose) => [
  { step: "space", member: choose.member(), of: oneOf(choose.random, ["disk", "memory"]), full: choose.percent(50) },
];

const someKeys = (choose: Choices): StepOperation => operations.fill(choose, oneOf(choose.random, [2, 3, 5, 12]));

/** Exceeds the fixed limits of core: keys in a block of the index or a piece of a sort, and changes in a part of history. */
function* manyKeys(choose: Choices): Iterable<StoreStep> {
  const prefix = choose.key();
  const keys = oneOf(choose.random, [340, 520, 520, 1_010]);
  if (choose.percent(30)) yield callOf(choose, operations.leaseCall(choose));
  for (let changes = 0; changes <= 1_000; changes += keys) yield callOf(choose, operations.fill(choose, keys, prefix));
  for (let left = 3; left > 0; left--) yield callOf(choose, operations.put(choose));
  yield* watches(choose);
  yield tick;
}

function* enableAuthentication(choose: Choices): Iterable<StoreStep> {
  if (choose.state.auth.enabled || choose.percent(5)) return;
  const call = (operation: StepOperation): StoreStep => ({ step: "call", member: "n1", operation });
  const all = [
    ["root", "root"],
    ["alice", "r1"],
    ["bob", "r2"],
  ] as const;
  const users = all.slice(0, oneOf(choose.random, [2, 3]));
  for (const [user, role] of users) {
    yield call({ op: "auth", change: "addUser", user, password: "p0" });
    if (role !== "root") {
      yield call({ op: "auth", change: "addRole", role });
      for (let left = 1 + choose.random.below(3); left > 0; left--) yield call(operations.grantRange(choose, role));
    }
    yield call({ op: "auth", change: "grantRole", user, role });
  }
  yield call({ op: "auth", change: "enable" });
  for (const [user] of users.slice(1)) yield call(operations.login(choose, user));
}

// biome-ignore format: one feature a line
const features: readonly Feature[] = [
  { percent: 100, actions: [[6, byClient(operations.put)], [1, shortTick]] },
  { percent: 70, actions: [[3, byClient(operations.deleteRange)]] },
  { percent: 45, actions: [[5, byClient(operations.txn)]] },
  { percent: 30, actions: [[2, byClient(someKeys)]], prepare: (choose) => [callOf(choose, someKeys(choose))] },
  { percent: 55, actions: [[5, byClient(operations.read)]] },
  { percent: 15, actions: [[1, atMember("inspect")]] },
  { percent: 50, actions: [[2, compaction]] },
  { percent: 50, actions: [[3, (choose) => watches(choose)], [4, streamStep], [2, shortTick]] },
  { percent: 40, actions: [[6, byClient(operations.leaseCall)], [4, longTick], [1, atMember("lead")]] },
  {
    percent: 25,
    actions: [
      [5, byOperator(operations.userChange)], [1, byClient(operations.login)], [2, overtakenLogin],
      [2, byClient(operations.query)], [1, longTick],
    ],
    prepare: enableAuthentication,
  },
  { percent: 8, actions: [[3, byOperator(operations.alarmChange)], [1, changeSpace], [2, longTick]] },
  { percent: 8, actions: [[8, byOperator(operations.memberListChange)]] },
  { percent: 8, actions: [[10, byOperator(operations.versionChange)]] },
  { percent: 30, actions: [[2, interruptedWork]] },
  { percent: 25, actions: [[2, overtakenReads]] },
  { percent: 25, actions: [[2, changePace], [1, atMember("snapshot")]] },
  { percent: 40, actions: [[1, crash], [1, atMember("commit")]] },
  { percent: 55, actions: [[2, catchUpBySnapshot]], needsTwoMembers: true },
  { percent: 6, actions: [[1, restore]] },
];

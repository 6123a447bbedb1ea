/*
 * Generates the setup and the steps of a run. Each run mixes a few features: kinds of calls, and faults around them.
 */
import type { Random } from "../../../core/index.ts";
import { allKeys } from "../../../scenarios/history/etcd-model/kv.ts";
import { between, oneOf, withProbability } from "../../../scenarios/random-values.ts";
import { reliableAfterMs } from "../cluster/rules/operator-requests.ts";
import { type Feature, featureSteps, type MixView } from "../steps/feature-mix.ts";
import * as store from "../store/generate/actions.ts";
import { Choices } from "../store/generate/choices.ts";
import * as operations from "../store/generate/operations.ts";
import type { ModelState } from "../store/model/state.ts";
import type { StoreStep } from "../store/plan.ts";
import {
  type CallStep,
  type MemberName,
  memberNames,
  type Sender,
  type ServerFault,
  type ServerSetup,
  type ServerStep,
  settingValues,
} from "./plan.ts";

export function generateSetup(random: Random): ServerSetup {
  const percent = oneOf(random, [15, 30, 50]);
  const chosen = Object.entries(settingValues).filter(([field]) =>
    withProbability(random, settingPercents[field] ?? percent),
  );
  return {
    members: oneOf(random, [1, 2, 3, 3, 3]),
    settings: Object.fromEntries(chosen.map(([field, values]) => [field, oneOf<number | boolean>(random, values)])),
    finalCheck: oneOf(random, ["heal", "heal", "awaitCalls", "awaitCalls", "restartAll", "forceNewCluster"]),
  };
}

/** Whole paths of core run only with the frequent settings. The rare ones refuse many calls, or undo what steps build up. */
const settingPercents: { readonly [field: string]: number } = {
  keysPerStepMax: 50,
  snapshotEntries: 50,
  segmentBytesMax: 50,
  strictReconfig: 50,
  versionCheckMs: 40,
  txnOperationsMax: 5,
  requestBytesMax: 10,
  simpleTokens: 10,
  quotaBytes: 10,
  promoteLearners: 15,
  autoCompactionPeriodMs: 12,
};

interface WorldView extends MixView {
  readonly members: number;
  state(): ModelState;
  /** The slot of a leader; −1 without one. */
  leader(): number;
  hasLeader(member: MemberName): boolean;
}

class ServerChoices extends Choices {
  readonly #world: WorldView;
  readonly #overlapPercent: number;

  constructor(random: Random, world: WorldView) {
    super(random, { setup: {}, state: world.state });
    this.#world = world;
    this.#overlapPercent = oneOf(random, [0, 20, 60]);
  }

  anyMember(): MemberName {
    return memberNames[this.random.below(this.#world.members)] ?? "n1";
  }

  oftenLeader(): MemberName {
    return (this.percent(60) ? memberNames[this.#world.leader()] : undefined) ?? this.anyMember();
  }

  /** A running member, or one that exists only in the member list. */
  memberId(runningPercent: number): number {
    return this.percent(runningPercent)
      ? 1 + this.random.below(this.#world.members)
      : oneOf(this.random, [10, 16, 300]);
  }

  sender(rootPercent: number, member = this.anyMember()): Sender {
    const caller = this.caller(rootPercent);
    return {
      member,
      ...caller,
      ...(caller.user !== undefined && this.percent(3) ? { token: "unknown" } : undefined),
      ...(this.percent(10) ? { requireLeader: true } : undefined),
      ...(this.percent(this.#overlapPercent) ? { overlaps: true } : undefined),
    };
  }
}

type Steps = Iterable<ServerStep>;
type Action = (choose: ServerChoices, other: () => Steps) => Steps;
type Operation = CallStep["operation"];

const callOf = (operation: Operation, sender: Sender): ServerStep => ({ step: "call", operation, ...sender });
const by =
  (rootPercent: number) =>
  (operation: (choose: ServerChoices) => Operation): Action =>
  (choose) => [callOf(operation(choose), choose.sender(rootPercent))];
const [byClient, byOperator] = [by(35), by(70)];
const fault = (made: ServerFault): ServerStep => ({ step: "fault", fault: made });
const wait = (choose: Choices, ...times: [number, ...number[]]): ServerStep => ({
  step: "wait",
  ms: oneOf(choose.random, times),
});

/** The calls of an action of the store scope, at any members. */
const callsOf = (action: (choose: Choices) => Iterable<StoreStep>) =>
  function* (choose: ServerChoices): Steps {
    for (const step of action(choose)) if (step.step === "call") yield { ...step, member: choose.anyMember() };
  };

function read(choose: ServerChoices): Operation {
  const operation = choose.percent(25) ? operations.filteredRange(choose) : operations.read(choose);
  if (operation.op === "filteredRange" && operation.pageBytesMax === undefined && choose.percent(50))
    return { ...operation, op: "loggedRange" };
  const maybeLocal = <Part extends { readonly op: string }>(part: Part): Part =>
    part.op === "range" && choose.percent(40) ? { ...part, serializable: true } : part;
  if (operation.op === "filteredRange") return { ...operation, range: maybeLocal(operation.range) };
  if (operation.op !== "txn") return maybeLocal(operation);
  return { ...operation, success: operation.success.map(maybeLocal), failure: operation.failure.map(maybeLocal) };
}

const compact = (choose: ServerChoices): Operation => ({
  op: "compact",
  revisionBack: choose.revisionBack(),
  ...(choose.percent(60) ? { physical: true } : undefined),
});

function leaseCall(choose: ServerChoices): Operation {
  if (choose.percent(20)) return { op: "grantAnyLease", ttlSeconds: oneOf(choose.random, [0, 1, 2, 30, 31]) };
  if (choose.percent(10)) return { op: "leaseGrant", lease: choose.lease(20), ttlSeconds: 1 };
  const operation = operations.leaseCall(choose);
  return operation.op === "leaseKeepAlive" ? { op: "leaseTimeToLive", lease: operation.lease, keys: true } : operation;
}

const keepAlives: Action = (choose) => [
  { step: "keepAlive", leases: [choose.lease(), ...choose.listOf(2, () => choose.lease())], ...choose.sender(35) },
];

/** Renews a lease while a write of many keys, and perhaps the end of the lease, wait to be applied. */
function* renewalBehindWrite(choose: ServerChoices): Steps {
  const lease = choose.lease(100);
  const root = () => ({ ...choose.sender(100), overlaps: true });
  yield callOf(operations.fill(choose, 12), root());
  if (choose.percent(50)) yield callOf({ op: "leaseRevoke", lease }, root());
  yield wait(choose, 3, 8, 15);
  yield { step: "keepAlive", leases: [lease], ...choose.sender(100) };
}

const watch: Action = (choose) => [
  {
    step: "watch",
    ...choose.range(25),
    ...(choose.percent(50) ? { revisionBack: choose.revisionBack() } : undefined),
    ...choose.sender(35),
  },
];

/** More watches of all keys at one member than a small budget serves in one step. */
function* manyWatches(choose: ServerChoices): Steps {
  const sender = choose.sender(100);
  for (let left = 8; left > 0; left--) yield { step: "watch", ...allKeys, ...sender };
  yield callOf(operations.put(choose), sender);
}

/** A user watches all keys with the role root, and may lose that right before the next write. */
function* lostRight(choose: ServerChoices): Steps {
  const [user, member] = [choose.user(), choose.anyMember()];
  const root = (): Sender => choose.sender(100);
  yield callOf({ op: "auth", change: "grantRole", user, role: "root" }, root());
  yield callOf(operations.login(choose, user), { member });
  yield { step: "watch", ...allKeys, member, user, token: choose.percent(70) ? "simple" : "signed" };
  const revocation = { op: "auth", change: "revokeRole", user, role: "root" } as const;
  yield callOf(choose.percent(50) ? revocation : operations.userChange(choose, user), root());
  yield callOf(operations.put(choose), root());
}

/** Uses a token at once, at a member that may not have applied its login. */
function* freshToken(choose: ServerChoices, other: () => Steps): Steps {
  const [user, member] = [choose.user(), choose.anyMember()];
  yield fault(
    choose.percent(50) ? { fault: "isolate", target: member } : { fault: "slowDisk", target: member, byMs: 150 },
  );
  yield callOf(operations.login(choose, user), { member: choose.oftenLeader() });
  for (let left = 3; left > 0; left--) {
    for (const step of choose.percent(50) ? other() : oneOf(choose.random, [watch, keepAlives])(choose, other))
      yield "member" in step ? { ...step, member, user, token: "simple", overlaps: true } : step;
  }
  if (choose.percent(30)) yield callOf(operations.userChange(choose, user), choose.sender(100));
  yield* [fault({ fault: "healNetwork" }), fault({ fault: "slowDisk", target: member, byMs: 0 })];
  yield wait(choose, 300, 1_600);
}

function memberChange(choose: ServerChoices): Operation {
  if (choose.percent(20)) return { op: "moveMember", id: choose.memberId(50), host: choose.memberId(20) };
  const one = () => {
    const change = oneOf(choose.random, ["add", "addLearner", "addLearner", "remove", "promote", "promote", "demote"]);
    return {
      change,
      id: choose.memberId(change === "demote" ? 90 : change === "promote" ? 70 : change === "remove" ? 0 : 5),
    };
  };
  return { op: "changeMembers", changes: choose.percent(75) ? [one()] : [one(), one()] };
}

/** `strictReconfig` refuses most changes until the members have been connected for some time. */
const settled = (choose: Choices): Steps => (choose.percent(40) ? [{ step: "wait", ms: reliableAfterMs }] : []);

function downgrade(choose: ServerChoices): Operation {
  const minor = (choose.state.cluster.version ?? 7) - oneOf(choose.random, [1, 1, 1, 0, 2]);
  return choose.percent(30)
    ? { op: "endDowngrade" }
    : { op: choose.percent(50) ? "downgrade" : "validateDowngrade", minor };
}

const listAlarms = (choose: Choices): Operation => ({
  op: "listAlarms",
  alarm: oneOf(choose.random, ["noSpace", "corrupt"]),
});

const transfer: Action = (choose) => [
  callOf({ op: "moveLeader", id: choose.memberId(90) }, choose.sender(70, choose.oftenLeader())),
];

/** Other steps happen during the fault, and many of their calls go to the affected member. */
const during = (faultsOf: (target: MemberName, choose: Choices) => readonly [ServerFault, ServerFault]): Action =>
  function* (choose, other) {
    const member = choose.oftenLeader();
    const [begin, end] = faultsOf(member, choose);
    if (choose.percent(50)) for (const step of other()) yield "member" in step ? { ...step, overlaps: true } : step;
    if (choose.percent(50)) yield wait(choose, 1, 3, 6);
    yield fault(begin);
    if (choose.percent(30)) yield wait(choose, 1_600);
    for (let left = 1 + choose.random.below(4); left > 0; left--)
      for (const step of other()) yield "member" in step && choose.percent(40) ? { ...step, member } : step;
    if (choose.percent(25)) yield choose.percent(50) ? { step: "abandon" } : wait(choose, 1_700);
    yield fault(end);
    for (const step of other()) yield "member" in step ? { ...step, member } : step;
    yield wait(choose, 200, 900);
  };

const restart = { fault: "restart", target: "all" } as const;
const crash = during((target, choose) => [{ fault: "kill", target, powerLoss: choose.percent(50) }, restart]);
const isolation = during((target) => [{ fault: "isolate", target }, { fault: "healNetwork" }]);
const slowDisk = during((target, { random }) => [
  { fault: "slowDisk", target, byMs: oneOf(random, [30, 300]) },
  { fault: "slowDisk", target, byMs: 0 },
]);
const crashOfAll: Action = (choose) => [
  fault({ fault: "killAll", powerLoss: choose.percent(50) }),
  fault(restart),
  wait(choose, 1_500),
];

/** Clients give up at any stage of their calls. */
function* impatience(choose: ServerChoices, other: () => Steps): Steps {
  for (let left = 2; left > 0; left--)
    for (const step of other()) yield "member" in step ? { ...step, overlaps: true } : step;
  if (choose.percent(60)) yield wait(choose, 1, 4, 50);
  yield { step: choose.percent(75) ? "abandon" : "closeStreams" };
}

// biome-ignore format: the weights of a feature stay together
const features: readonly Feature<ServerChoices, ServerStep>[] = [
  { percent: 100, actions: [[3, byClient(operations.put)], [1, byClient(operations.deleteRange)], [2, byClient(operations.query)]] },
  { percent: 25, actions: [[2, byClient(operations.txn)], [1, byClient(store.someKeys)], [1, byClient(operations.doubtfulRequest)]] },
  { percent: 35, actions: [[4, byClient(read)]] },
  { percent: 25, actions: [[2, byOperator(compact)]] },
  { percent: 25, actions: [[2, watch]] },
  { percent: 6, actions: [[1, manyWatches]] },
  {
    percent: 30, isDeep: true, first: callsOf(store.grantLeases),
    actions: [[3, byClient(leaseCall)], [2, keepAlives], [1, renewalBehindWrite], [1, (choose) => [wait(choose, 700, 1_400)]]],
  },
  {
    percent: 35, isDeep: true, first: callsOf(store.enableAuthentication),
    actions: [
      [3, byOperator(operations.userChange)], [2, byClient(operations.query)], [1, byClient((choose) => operations.login(choose))],
      [2, freshToken], [1, lostRight], [1, callsOf(store.sharedLease)], [1, byClient(operations.sparseTxn)],
    ],
  },
  { percent: 12, actions: [[2, byOperator(operations.alarmChange)], [1, byClient(listAlarms)]] },
  { percent: 15, isDeep: true, first: settled, actions: [[3, byOperator(memberChange)]] },
  { percent: 10, actions: [[3, byOperator(downgrade)]] },
  { percent: 15, actions: [[1, transfer]] },
  { percent: 15, actions: [[1, impatience]] },
  { percent: 20, actions: [[1, crash]] },
  { percent: 25, actions: [[1, isolation]] },
  { percent: 20, actions: [[1, slowDisk]] },
  { percent: 8, actions: [[1, crashOfAll]] },
];

export function* generateSteps(random: Random, world: WorldView): Steps {
  const choose = new ServerChoices(random, world);
  for (const step of featureSteps(choose, features, { ...world, steps: between(random, { min: 20, max: 50 }) })) {
    // The option has an effect only at a member without a leader.
    const requiresLeader = "member" in step && !world.hasLeader(step.member) && choose.percent(25);
    yield requiresLeader ? { ...step, requireLeader: true } : step;
  }
}

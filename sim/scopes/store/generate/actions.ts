/*
 * Generates short sequences of steps that lead to a critical moment, such as a compaction in the middle of a read.
 * Independent steps would rarely meet in these orders.
 */
import { allKeys } from "../../../../scenarios/history/etcd-model/kv.ts";
import { oneOf } from "../../../../scenarios/random-values.ts";
import type { Action as ActionOf } from "../../steps/feature-mix.ts";
import { type MemberName, type memberSteps, paces, type StepOperation, type StoreStep } from "../plan.ts";
import type { Choices, Draft } from "./choices.ts";
import * as operations from "./operations.ts";
import { twinOf } from "./twins.ts";

export type Action = ActionOf<Choices, StoreStep>;

export const callOf = (
  choose: Choices,
  operation: StepOperation,
  rootPercent = 25,
  member = choose.member(),
): StoreStep => ({
  step: "call",
  member,
  operation,
  ...choose.caller(rootPercent),
});

export const byClient =
  (operation: (choose: Choices) => StepOperation): Action =>
  (choose) => [callOf(choose, operation(choose))];
export const byOperator =
  (operation: (choose: Choices) => StepOperation): Action =>
  (choose) => [callOf(choose, operation(choose), 85)];
export const atMember =
  (step: (typeof memberSteps)[number]): Action =>
  (choose) => [{ step, member: choose.member() }];

export const tick: StoreStep = { step: "tick", ms: 100 };
export const shortTick: Action = () => [tick];

export const longTick = (choose: Choices): StoreStep[] => {
  const ms = oneOf(choose.random, [500, 999, 1_000, 1_000, 2_000, 3_000]);
  return [choose.percent(10) ? { step: "tick", ms, refuseProposals: true } : { step: "tick", ms }];
};

export function* watches(choose: Choices, member = choose.member()): Iterable<StoreStep> {
  // Watches that start together share parts of history.
  const revisionBack = choose.percent(10) ? -1 - choose.random.below(3) : choose.revisionBack();
  let step = anyWatch(choose, member, revisionBack);
  yield step;
  while (choose.percent(40)) {
    const next = anyWatch(choose, member, revisionBack);
    step = choose.percent(50) ? twinOf(choose, step, next) : next;
    yield step;
  }
}

/** Several watches catch up in the same rounds. Each differs from another one in a single field. */
export function* twinWatches(choose: Choices): Iterable<StoreStep> {
  const member = choose.member();
  // Ranges differ only by keys that have changed.
  for (const key of choose.someKeys(3)) yield callOf(choose, { op: "put", key, value: choose.value() }, 100);
  const { revision, compactRevision } = choose.state.kv;
  const readable = Math.max(0, revision - Math.max(1, compactRevision));
  const fresh = (): WatchStep => ({ ...anyWatch(choose, member, choose.revisionBack()), ...choose.caller(100) });
  const { id: _id, ...first } = { ...fresh(), revisionBack: Math.min(readable, 12) };
  const crowd: WatchStep[] = [first];
  for (let left = 2 + choose.random.below(3); left > 0; left--)
    crowd.splice(choose.random.below(crowd.length + 1), 0, twinOf(choose, choose.anyOf(crowd) ?? first, fresh()));
  // A watch catches up as soon as its client takes a reply, and would then be alone.
  const stream = { member, stream: first.stream };
  yield* [first, { step: "stall", ...stream }, ...crowd];
  if (choose.percent(50)) yield tick;
  yield { step: "resume", ...stream };
}

type WatchStep = Extract<StoreStep, { step: "watch" }>;

function anyWatch(choose: Choices, member: MemberName, revisionBack: number): WatchStep {
  const stream = oneOf(choose.random, [1, 1, 2]);
  const step: Draft<WatchStep> = { step: "watch", member, stream, ...choose.range(25), ...choose.caller(40) };
  if (choose.percent(70)) step.revisionBack = revisionBack;
  if (choose.percent(15)) step.id = 1 + choose.random.below(3);
  if (choose.percent(35)) step.prevKv = true;
  if (choose.percent(15)) step.noPut = true;
  if (choose.percent(15)) step.noDelete = true;
  if (choose.percent(25)) step.progressNotify = true;
  if (choose.percent(10)) step.wantsOneEvent = true;
  return step;
}

export const streamStep: Action = (choose) => {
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

export function* writes(choose: Choices): Iterable<StoreStep> {
  const { put, deleteRange } = operations;
  for (let left = 2 + choose.random.below(3); left > 0; left--)
    yield callOf(choose, oneOf(choose.random, [put, put, put, deleteRange, deleteRange, someKeys])(choose), 80);
}

/** More watches of the same keys than a small budget serves in one step. Their events wait while other things happen. */
export function* manyWatches(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  for (let left = oneOf(choose.random, [5, 8, 16]); left > 0; left--) {
    const options = { prevKv: choose.percent(25), progressNotify: choose.percent(50) };
    yield {
      step: "watch",
      member,
      stream: oneOf(choose.random, [1, 2]),
      ...allKeys,
      ...options,
      ...choose.caller(100),
    };
  }
  yield { step: "pace", member, pace: "slow" };
  do {
    yield* writes(choose);
    yield* oneOf(choose.random, [streamStep, streamStep, compaction, longTick, other])(choose, other);
  } while (choose.percent(40));
  yield { step: "pace", member, pace: "fast" };
}

/** Lets watches fall behind, and asks for progress before they have caught up or ended. */
export function* slowClient(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const stream = { member: choose.member(), stream: 1 };
  yield* watches(choose, stream.member);
  if (choose.percent(70)) yield { step: "stall", ...stream };
  yield* writes(choose);
  if (choose.percent(60)) yield { step: "progress", ...stream };
  yield* choose.percent(30) ? compaction(choose) : other();
  if (choose.percent(30)) yield { step: "cancel", ...stream, id: choose.random.below(2) };
  yield* [{ step: "resume", ...stream }, tick];
}

/** The member or the client ends a watch. The client then uses its id again, and goes on with the stream. */
export function* endedWatch(choose: Choices): Iterable<StoreStep> {
  const stream = { member: choose.member(), stream: oneOf(choose.random, [1, 2]) };
  const id = 1 + choose.random.below(3);
  const watch = { step: "watch", ...stream, ...allKeys, id, ...choose.caller(100) } as const;
  const cancel = { step: "cancel", ...stream, id } as const;
  const end = oneOf(choose.random, ["compacted", "compacted", "cancelled", "refused"]);
  if (end === "compacted") {
    yield* writes(choose);
    yield callOf(choose, { op: "compact", revisionBack: 0 }, 100);
    yield* [{ ...watch, revisionBack: 1 }, tick];
  } else if (end === "cancelled") yield* [watch, cancel];
  else yield { ...watch, key: "b", rangeEnd: "a" };
  do yield oneOf(choose.random, [cancel, cancel, watch]);
  while (choose.percent(30));
  yield* [{ ...watch, id: id + 1 }, { step: "progress", ...stream }, tick];
}

/** Lets the time of a lease pass in parts, with renewals and new leaders between them. */
export function* agingLease(choose: Choices): Iterable<StoreStep> {
  const lease = choose.lease(100);
  if (choose.percent(20)) {
    // The leader may not know of the revoke when it proposes a checkpoint.
    const member = choose.member();
    yield { step: "pace", member, pace: "cutOff" };
    yield callOf(choose, { op: "leaseRevoke", lease: choose.lease() }, 80);
    yield* [...longTick(choose), { step: "pace", member, pace: "fast" }];
  }
  for (let left = 2 + choose.random.below(3); left > 0; left--) {
    yield* longTick(choose);
    if (choose.percent(35)) yield callOf(choose, { op: "leaseKeepAlive", lease }, 80);
    if (choose.percent(30)) yield { step: "lead", member: choose.member() };
  }
}

export function* agingToken(choose: Choices): Iterable<StoreStep> {
  const [member, user] = [choose.member(), choose.user()];
  yield { step: "call", member, operation: operations.login(choose, user) };
  for (let left = 2; left > 0; left--) {
    yield* longTick(choose);
    yield { step: "call", member, operation: operations.query(choose), user, token: "simple" };
  }
}

/** A user touches a lease that has a key of root, and tries to attach a key from a granted range. */
export function* sharedLease(choose: Choices): Iterable<StoreStep> {
  if (choose.state.leases.size === 0) yield callOf(choose, operations.leaseGrant(choose), 100);
  const lease = choose.lease(100);
  const key = choose.anyOf([...choose.state.auth.roles.values()].flat())?.key ?? choose.key();
  yield callOf(choose, { op: "put", key: choose.key(), value: choose.value(), lease }, 100);
  yield callOf(choose, { op: "put", key, value: choose.value(), lease }, 0);
  yield callOf(choose, choose.percent(80) ? operations.leaseCall(choose) : { op: "look", at: "leases" }, 0);
}

export function* grantLeases(choose: Choices): Iterable<StoreStep> {
  for (let left = oneOf(choose.random, [1, 1, 2, 3, 8]); left > 0; left--)
    yield callOf(choose, operations.leaseGrant(choose, `${left}`), 100);
}

export function* crash(choose: Choices, member = choose.member()): Iterable<StoreStep> {
  if (choose.percent(70)) yield { step: "commit", member };
  yield { step: choose.percent(5) ? "damagedEntry" : "crash", member };
}

export function* catchUpBySnapshot(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  yield { step: "pace", member, pace: "cutOff" };
  for (let left = 2 + choose.random.below(5); left > 0; left--) yield* other();
  yield { step: "snapshot", member };
  yield { step: "pace", member, pace: "fast" };
}

/** Begins a write of several keys, or a catch-up through it, so that other steps happen between its slices. */
export function* interruptedWork(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  const peer = member === "n1" ? "n2" : "n1";
  const stream = { member, stream: 1 };
  const interruption = oneOf(choose.random, ["crash", "snapshot", "compaction", "watch", "other"]);
  const write = callOf(choose, operations.fill(choose, oneOf(choose.random, [3, 5, 12])), 100, member);
  if (interruption === "snapshot") yield { step: "pace", member: peer, pace: "cutOff" };
  if (interruption === "watch") yield* watches(choose, member);
  else yield write;
  if (interruption === "compaction") yield callOf(choose, operations.put(choose), 100);
  yield { step: "pace", member, pace: "slow" };
  if (interruption === "compaction") {
    yield* [{ step: "watch", ...stream, ...allKeys, revisionBack: 1, ...choose.caller(100) } as const, tick];
    yield* compaction(choose);
  } else
    yield interruption === "watch" || choose.percent(50)
      ? write
      : callOf(choose, operations.deleteMany(choose), 100, member);
  if (interruption === "crash") yield* crash(choose, member);
  if (interruption === "snapshot") {
    yield { step: "snapshot", member: peer };
    yield { step: "pace", member: peer, pace: "fast" };
  }
  for (let left = interruption === "watch" ? 2 : 0; left > 0; left--) {
    yield* [tick, { step: "progress", ...stream }];
    yield* watches(choose, member);
  }
  for (let left = interruption === "other" ? 3 : 1; left > 0; left--) yield* other();
  if (choose.percent(70)) yield { step: "pace", member, pace: "fast" };
}

/** Begins reads, and changes the keys and their history before the reads continue. */
export function* overtakenReads(choose: Choices, other: () => Iterable<StoreStep>): Iterable<StoreStep> {
  const member = choose.member();
  if (choose.state.kv.changes.length < 4) yield callOf(choose, someKeys(choose), 100);
  yield { step: "pace", member, pace: "holdsReads" };
  let read: StepOperation = choose.percent(50) ? { op: "range", ...allKeys } : operations.read(choose);
  for (let left = oneOf(choose.random, [1, 2, 2, 3, 3, 10]); left > 0; left--) {
    yield callOf(choose, read, 70, member);
    if (choose.percent(30)) read = twinOf(choose, read, read);
    else if (choose.percent(40)) read = operations.read(choose);
  }
  const installsSnapshot = choose.percent(20);
  if (installsSnapshot) yield { step: "pace", member, pace: "cutOff" };
  yield* writes(choose);
  if (choose.percent(50)) yield* other();
  if (choose.percent(70)) yield* [callOf(choose, { op: "compact", revisionBack: 0 }, 100), tick];
  if (installsSnapshot) yield { step: "snapshot", member };
  if (choose.percent(15)) yield { step: "abandonRead", member };
  yield { step: "pace", member, pace: "fast" };
}

/** Changes a user between the begin of a login and the use of its token. */
export function* overtakenLogin(choose: Choices): Iterable<StoreStep> {
  const [member, user] = [choose.member(), choose.user()];
  yield { step: "pace", member, pace: oneOf(choose.random, paces) };
  yield { step: "call", member, operation: operations.login(choose, user) };
  yield callOf(choose, operations.userChange(choose, user), 100);
  if (choose.percent(50)) yield { step: "snapshot", member };
  yield { step: "pace", member, pace: "fast" };
  yield { step: "call", member, operation: operations.put(choose), user, token: "simple" };
}

export function* compaction(choose: Choices): Iterable<StoreStep> {
  yield callOf(choose, operations.compact(choose), 85);
  if (choose.percent(60)) yield tick;
}

export const restore: Action = (choose) => {
  const step = { step: "restore", member: choose.member(), withLog: choose.percent(50) } as const;
  return [choose.percent(50) ? step : { ...step, bumpRevisions: oneOf(choose.random, [1, 120, 70_000]) }];
};

export const changePace: Action = (choose) => [
  { step: "pace", member: choose.member(), pace: oneOf(choose.random, paces) },
];

export const changeSpace: Action = (choose) => [
  { step: "space", member: choose.member(), of: oneOf(choose.random, ["disk", "memory"]), full: choose.percent(50) },
];

export const someKeys = (choose: Choices): StepOperation =>
  operations.fill(choose, oneOf(choose.random, [2, 3, 5, 12]));

/** Exceeds the fixed limits of core: keys in a block of the index or a piece of a sort, and changes in a part of history. */
export function* manyKeys(choose: Choices): Iterable<StoreStep> {
  const prefix = choose.key();
  const keys = oneOf(choose.random, [340, 520, 520, 1_010]);
  if (choose.percent(30)) yield callOf(choose, operations.leaseGrant(choose));
  for (let changes = 0; changes <= 1_000; changes += keys) yield callOf(choose, operations.fill(choose, keys, prefix));
  yield* writes(choose);
  const { revision, compactRevision } = choose.state.kv;
  yield { step: "watch", member: choose.member(), stream: 1, ...allKeys, revisionBack: revision - compactRevision };
  yield tick;
}

export function* enableAuthentication(choose: Choices): Iterable<StoreStep> {
  if (choose.percent(5)) return;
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

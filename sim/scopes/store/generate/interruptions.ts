/*
 * Lets every operation that takes several steps meet every kind of interruption. A new row of either table takes part
 * without further code.
 */
import { allKeys } from "../../../../scenarios/history/etcd-model/kv.ts";
import { oneOf } from "../../../../scenarios/random-values.ts";
import type { MemberName, StepOperation, StoreStep } from "../plan.ts";
import {
  callOf,
  compaction,
  crash,
  enableAuthentication,
  longTick,
  restore,
  tick,
  watches,
  writes,
} from "./actions.ts";
import type { Choices } from "./choices.ts";
import * as operations from "./operations.ts";

/** The keys under "k" belong to this lease. */
const lease = "1";
const filled = { key: "k", rangeEnd: "l" } as const;

type Steps = (choose: Choices, member: MemberName) => Iterable<StoreStep>;

const call =
  (operation: (choose: Choices) => StepOperation): Steps =>
  // A change of permissions does not concern root.
  (choose, member) => [callOf(choose, operation(choose), 65, member)];

const longOperations: readonly [Steps, ...Steps[]] = [
  call((choose) => operations.fill(choose, 8, "k")),
  call((choose) => ({ op: "deleteRange", ...filled, prevKv: choose.percent(50) })),
  call(() => ({ op: "leaseRevoke", lease })),
  call((choose) => ({
    op: "txn",
    compares: [{ target: "version", result: "greater", operand: 0, ...filled }],
    success: [
      { op: "deleteRange", ...filled, prevKv: choose.percent(50) },
      operations.put(choose),
      { op: "range", ...allKeys },
    ],
    failure: [],
  })),
  call((choose) => ({ ...operations.currentRange(choose), ...allKeys })),
  call((choose) => ({ ...operations.currentRange(choose), ...allKeys, revisionBack: choose.revisionBack() })),
  call((choose) => {
    const range = () => ({ ...operations.currentRange(choose), ...allKeys });
    const compares = choose.listOf(1, () => ({ target: "version", result: "greater", operand: 0, ...filled }) as const);
    return { op: "txn", compares, success: [range(), range()], failure: [range()] };
  }),
  call((choose) => {
    const filtered = operations.filteredRange(choose);
    return { ...filtered, range: { ...filtered.range, ...allKeys } };
  }),
  call((choose) => ({ op: "hashKv", revision: choose.percent(50) ? 0 : choose.revision() })),
  call(() => ({ op: "leaseTimeToLive", lease, keys: true })),
  (choose, member) => [callOf(choose, { op: "compact", revisionBack: choose.random.below(2) }, 100, member), tick],
  (choose, member) => {
    const filter = choose.percent(30) ? oneOf(choose.random, [{ noPut: true }, { noDelete: true }]) : undefined;
    const options = { revisionBack: choose.revisionBack(), prevKv: choose.percent(50), ...filter };
    return [{ step: "watch", member, stream: 1, ...allKeys, ...options, ...choose.caller(100) }, tick];
  },
];

const peerOf = (member: MemberName): MemberName => (member === "n1" ? "n2" : "n1");

const interruptions: readonly [Steps, ...Steps[]] = [
  crash,
  writes,
  watches,
  longTick,
  (choose) => restore(choose, () => []),
  (choose) => [...writes(choose), callOf(choose, { op: "compact", revisionBack: 0 }, 100), tick, tick],
  compaction,
  // The member installs a snapshot, or sends one.
  (choose, member) => [{ step: "pace", member, pace: "cutOff" }, ...writes(choose), { step: "snapshot", member }],
  (_choose, member) => [{ step: "snapshot", member: peerOf(member) }],
  (choose) => [{ step: "lead", member: choose.member() }],
  // These three need a read, a watch or a user. Most long operations bring none.
  (choose, member) => [callOf(choose, { op: "range", ...allKeys }, 100, member), { step: "abandonRead", member }],
  (choose, member) => [
    { step: "watch", member, stream: 1, ...filled, ...choose.caller(100) },
    { step: "progress", member, stream: 1 },
  ],
  function* (choose) {
    if (choose.state.auth.enabled) yield callOf(choose, operations.userChange(choose), 100);
    else yield* enableAuthentication(choose);
  },
];

export function* interruptedOperation(choose: Choices): Iterable<StoreStep> {
  const member = choose.member();
  const peer = peerOf(member);
  if (!choose.state.leases.has(lease)) yield callOf(choose, operations.leaseGrant(choose, lease), 100);
  if (choose.percent(30)) yield { step: "pace", member: peer, pace: "cutOff" };
  yield callOf(choose, { op: "fill", prefix: "k", keys: oneOf(choose.random, [3, 8]), value: "v", lease }, 100);
  yield { step: "pace", member, pace: oneOf(choose.random, ["slow", "slow", "holdsReads"]) };
  do yield* oneOf(choose.random, longOperations)(choose, member);
  while (choose.percent(25));
  do yield* oneOf(choose.random, interruptions)(choose, member);
  while (choose.percent(30));
  for (const each of [member, peer]) yield { step: "pace", member: each, pace: "fast" };
}

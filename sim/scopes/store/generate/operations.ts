/*
 * Generates single operations. Most of them are valid in the present state, and the others must be refused.
 */

import { contents } from "../../../../scenarios/history/etcd-model/kv.ts";
import {
  type DeleteRangeOperation,
  type PutOperation,
  type RangeOperation,
  statusTopics,
} from "../../../../scenarios/history/history.ts";
import type { PlannedCompare, PlannedKvOperation, PlannedTxn } from "../../../../scenarios/plan/plan.ts";
import { oneOf } from "../../../../scenarios/random-values.ts";
import { nextVersion } from "../model/cluster.ts";
import {
  type AlarmChange,
  type FilteredRange,
  type MemberListChange,
  memberChangeKinds,
  type Query,
  type UserChange,
  type VersionChange,
} from "../operations.ts";
import type { Fill, StepOperation } from "../plan.ts";
import type { Choices, Draft } from "./choices.ts";

export function put(choose: Choices): PutOperation {
  const key = choose.key();
  // These two options are refused for a missing key, and `ignoreLease` has no effect on a key without a lease.
  const [stored] = contents(choose.state.kv, { key });
  const operation: Draft<PutOperation> = choose.percent(stored === undefined ? 3 : 8)
    ? { op: "put", key, value: "", ignoreValue: true }
    : { op: "put", key, value: choose.value() };
  if (choose.percent((stored?.lease ?? "0") === "0" ? 3 : 20)) operation.ignoreLease = true;
  else if (choose.percent(choose.state.leases.size > 0 ? 55 : 1)) operation.lease = choose.lease();
  if (choose.percent(25)) operation.prevKv = true;
  return operation;
}

export function fill(choose: Choices, keys: number, prefix = choose.key()): Fill {
  const operation = { op: "fill", prefix, keys, value: `v${choose.random.below(100)}` } as const;
  return choose.state.leases.size > 0 && choose.percent(50) ? { ...operation, lease: choose.lease() } : operation;
}

export function deleteRange(choose: Choices): DeleteRangeOperation {
  const operation: Draft<DeleteRangeOperation> = { op: "deleteRange", ...choose.range(55) };
  if (choose.percent(35)) operation.prevKv = true;
  return operation;
}

export const deleteMany = (choose: Choices): StepOperation =>
  choose.state.leases.size > 0 && choose.percent(50)
    ? { op: "leaseRevoke", lease: choose.lease() }
    : { op: "deleteRange", ...choose.range(0) };

export function currentRange(choose: Choices): Draft<RangeOperation> {
  const operation: Draft<RangeOperation> = { op: "range", ...choose.range(20) };
  if (choose.percent(35)) operation.limit = 1 + choose.random.below(3);
  if (choose.percent(30)) operation.sortOrder = oneOf(choose.random, ["ascend", "descend"]);
  if (choose.percent(30)) operation.sortTarget = oneOf(choose.random, ["version", "create", "mod", "value"]);
  if (choose.percent(10)) operation.keysOnly = true;
  if (choose.percent(7)) operation.countOnly = true;
  return operation;
}

function range(choose: Choices): PlannedKvOperation {
  const operation = currentRange(choose);
  if (choose.percent(8)) operation.revision = choose.revision();
  else if (choose.percent(30)) return { ...operation, revisionBack: choose.revisionBack() };
  return operation;
}

export function read(choose: Choices): StepOperation {
  if (choose.percent(60)) return range(choose);
  if (choose.percent(35)) return txnOf(choose, () => range(choose));
  if (choose.percent(60)) return { op: "hashKv", revision: choose.percent(60) ? 0 : choose.revision() };
  return choose.percent(75) ? filteredRange(choose) : page(choose);
}

function page(choose: Choices): FilteredRange {
  const limit = 1 + choose.random.below(5);
  const range = { op: "range", ...choose.range(0), limit, keysOnly: choose.percent(20), ...maybePast(choose) } as const;
  return { op: "filteredRange", range, filter: {}, pageBytesMax: oneOf(choose.random, [1, 8, 1_000]) };
}

const maybePast = (choose: Choices) => (choose.percent(25) ? { revision: choose.revision() } : undefined);

export function filteredRange(choose: Choices): FilteredRange {
  const bound = () =>
    oneOf(choose.random, ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"]);
  return {
    op: "filteredRange",
    range: { ...currentRange(choose), ...maybePast(choose) },
    filter: { [bound()]: choose.revision(), [bound()]: choose.revision() },
  };
}

export function txn(choose: Choices, depth = 0): PlannedTxn {
  return txnOf(choose, () => {
    if (depth < 2 && choose.percent(15)) return txn(choose, depth + 1);
    return oneOf(choose.random, [put, put, put, range, range, deleteRange])(choose);
  });
}

/** Changes one key twice in one revision. etcd allows that only if the range of the delete has no upper end. */
export function rewritingTxn(choose: Choices): PlannedTxn {
  const written = put(choose);
  const deleted = { op: "deleteRange", key: written.key, rangeEnd: "\0", prevKv: choose.percent(50) } as const;
  const success = choose.percent(70) ? [deleted, written] : [written, deleted];
  return { op: "txn", compares: [], success, failure: [] };
}

/** A transaction with a single operation or comparison, at any depth and in any branch. That part alone decides a refusal. */
export function sparseTxn(choose: Choices, depth = choose.random.below(3)): PlannedTxn {
  const empty: PlannedTxn = { op: "txn", compares: [], success: [], failure: [] };
  if (depth === 0 && choose.percent(25)) return { ...empty, compares: [compare(choose)] };
  const part = depth > 0 ? sparseTxn(choose, depth - 1) : oneOf(choose.random, [put, range, deleteRange])(choose);
  return choose.percent(50) ? { ...empty, success: [part] } : { ...empty, failure: [part] };
}

/** A request that is often invalid in any state: by one of its parts, or because two of them change the same key. */
export function doubtfulRequest(choose: Choices, depth = 0): PlannedKvOperation {
  if (depth < 3 && choose.percent(depth === 0 ? 80 : 40)) {
    const part = () => doubtfulRequest(choose, depth + 1);
    const compares = choose.listOf(1, () => (choose.percent(5) ? { ...compare(choose), key: "" } : compare(choose)));
    return { op: "txn", compares, success: choose.listOf(2, part), failure: choose.listOf(2, part) };
  }
  const operation = oneOf(choose.random, [put, put, deleteRange, deleteRange, currentRange])(choose);
  if (choose.percent(depth === 0 ? 20 : 92)) return operation;
  if (operation.op !== "put") return { ...operation, key: "" };
  const errors = [{ key: "" }, { ignoreValue: true }, { ignoreLease: true, lease: "1" }] as const;
  return { ...operation, ...oneOf<Partial<PutOperation>>(choose.random, errors) };
}

function txnOf(choose: Choices, operation: () => PlannedKvOperation): PlannedTxn {
  const compares = choose.listOf(2, () => compare(choose));
  return {
    op: "txn",
    compares,
    success: choose.listOf(3, operation),
    failure: choose.listOf(compares.length, operation),
  };
}

/** The operand is the stored value of the first key, or close to it. */
function compare(choose: Choices): PlannedCompare {
  const keys = choose.range(65);
  const [kv] = contents(choose.state.kv, { key: keys.key });
  const result = oneOf(choose.random, ["equal", "equal", "notEqual", "greater", "less"]);
  const target = oneOf(choose.random, ["version", "create", "mod", "value", "lease"]);
  if (target === "lease") return { target, result, operand: choose.percent(50) ? "0" : choose.lease(), ...keys };
  if (target !== "create" && choose.percent(50)) return { target, result, operand: { lastSeen: target }, ...keys };
  if (target === "value") return { target, result, operand: choose.value(), ...keys };
  const stored = target === "version" ? kv?.version : target === "mod" ? kv?.modRevision : kv?.createRevision;
  return { target, result, operand: Math.max(0, (stored ?? 0) + choose.random.below(3) - 1), ...keys };
}

export const compact = (choose: Choices): StepOperation =>
  choose.percent(10)
    ? { op: "compact", revision: choose.revision() }
    : { op: "compact", revisionBack: choose.percent(40) ? 0 : choose.revisionBack() };

export const leaseGrant = (choose: Choices, lease = choose.lease(0)): StepOperation => ({
  op: "leaseGrant",
  lease,
  ttlSeconds: oneOf(choose.random, [2, 3, 4, 5, 10, 30, 200]),
});

export function leaseCall(choose: Choices): StepOperation {
  if (choose.percent(choose.state.leases.size === 0 ? 90 : 25)) return leaseGrant(choose);
  const lease = choose.lease();
  if (choose.percent(50)) return { op: "leaseKeepAlive", lease };
  return choose.percent(50) ? { op: "leaseRevoke", lease } : { op: "leaseTimeToLive", lease, keys: choose.percent(70) };
}

export function grantRange(choose: Choices, role: string): UserChange {
  const right = oneOf(choose.random, ["read", "write", "readWrite", "readWrite"]);
  return { op: "auth", change: "grantRange", role, right, ...choose.range(40) };
}

export function userChange(choose: Choices, user = choose.user()): UserChange {
  const [op, role] = ["auth", choose.role()] as const;
  const { enabled, users, roles } = choose.state.auth;
  const password = `p${choose.random.below(10)}`;
  if (choose.percent(enabled ? 2 : 40)) return { op, change: "enable" };
  if (choose.percent(8)) return { op, change: "disable" };
  if (choose.percent(users.has(user) ? 2 : 40)) {
    return choose.percent(75)
      ? { op, change: "addUser", user, password }
      : { op, change: "addUserWithoutPassword", user };
  }
  if (choose.percent(roles.has(role) ? 2 : 40)) return { op, change: "addRole", role };
  if (choose.percent(15)) return { op, change: "changePassword", user, password };
  if (choose.percent(25)) return grantRange(choose, role);
  if (choose.percent(25)) {
    const { key, rangeEnd } =
      (choose.percent(80) ? choose.anyOf(roles.get(role) ?? []) : undefined) ?? choose.range(40);
    return { op, change: "revokeRange", role, key, ...(rangeEnd ? { rangeEnd } : {}) };
  }
  if (choose.percent(45)) return { op, change: choose.percent(60) ? "grantRole" : "revokeRole", user, role };

  return choose.percent(50) ? { op, change: "deleteUser", user } : { op, change: "deleteRole", role };
}

export const login = (choose: Choices, user = choose.user()): StepOperation => ({
  op: "login",
  user,
  password: (choose.percent(90) && choose.state.auth.users.get(user)?.password) || "p0",
});

export function query(choose: Choices): Query {
  if (choose.percent(65)) return { op: "look", at: oneOf(choose.random, ["leases", ...statusTopics]) };
  return choose.percent(50) ? { op: "userGet", user: choose.user() } : { op: "roleGet", role: choose.role() };
}

export function alarmChange(choose: Choices): AlarmChange {
  const active = choose.percent(65) ? choose.anyOf(choose.state.alarms) : undefined;
  if (active !== undefined) return { op: "alarm", action: "deactivate", ...active };
  const action = choose.percent(80) ? "activate" : "deactivate";
  return {
    op: "alarm",
    action,
    id: oneOf(choose.random, [0, 1, 2, 128]),
    alarm: oneOf(choose.random, ["noSpace", "corrupt"]),
  };
}

/** The hexadecimal texts of these ids have another order than the numbers. */
const memberId = (choose: Choices, listedPercent: number): number =>
  (choose.percent(listedPercent) ? choose.anyOf(choose.state.cluster.members)?.id : undefined) ??
  oneOf(choose.random, [1, 3, 4, 10, 16, 300]);

export function memberListChange(choose: Choices): MemberListChange {
  if (choose.percent(choose.state.cluster.outgoing.length > 0 ? 50 : 2)) return { op: "leaveJoint" };
  if (choose.percent(12)) return { op: "moveMember", id: memberId(choose, 85), host: memberId(choose, 20) };
  if (choose.percent(12)) return { op: "publishMember", id: memberId(choose, 85), name: `m${choose.random.below(10)}` };
  const one = () => {
    const change = oneOf(choose.random, memberChangeKinds);
    return { change, id: memberId(choose, change.startsWith("add") ? 0 : 90) };
  };
  return { op: "changeMembers", changes: [one(), ...choose.listOf(choose.percent(50) ? 0 : 2, one)] };
}

export function versionChange(choose: Choices): VersionChange {
  const { cluster } = choose.state;
  const next = nextVersion(cluster);
  if (next !== undefined && choose.percent(70)) return { op: "clusterVersion", minor: next };
  const minor = oneOf(choose.random, [8, 9, 10]);
  if (choose.percent(cluster.version === undefined ? 90 : 55)) {
    return {
      op: "memberVersion",
      id: memberId(choose, 95),
      minor: (choose.percent(60) ? cluster.downgradeTo : undefined) ?? minor,
    };
  }
  if (choose.percent(25)) return { op: "endDowngrade" };
  return { op: "downgrade", minor: choose.percent(70) ? Math.max(0, (cluster.version ?? minor) - 1) : minor };
}

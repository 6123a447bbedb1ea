/*
 * The parts of a failed plan, each with an estimate of the probability that the failure needs it. The estimates come
 * from the violation: its calls, their keys, and their times. They decide only which cut is tried first.
 */

import type { Violation } from "../../check/verdict.ts";
import { pageBytes } from "../../disk/pages.ts";
import { type CallEvent, type FaultEvent, type HistoryEvent, isKv } from "../../history/history.ts";
import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, faultTable, isRepair, type PlannedFault, repairOf } from "../../plan/faults/faults.ts";
import { type Plan, type PlannedCall, type PlannedOperation, traitsOfTarget } from "../../plan/plan.ts";
import type { Snapshot } from "../../verdict/run-result.ts";
import { operationsIn } from "../../verdict/signature/circumstances.ts";
import { acknowledgedWritesOf } from "../../verdict/signature/halts.ts";
import { isOfStore, isStoreWrite, storeWorkloadOf } from "../../workloads/index.ts";
import { sizeOfValue } from "../../workloads/large-values.ts";
import { readable } from "./shrink-plan.ts";

/** It stays the same when other parts are removed or times change. */
export type PartId = string | Fault;

export interface Part {
  readonly id: PartId;
  readonly family: "fault" | "call" | "watch";
  readonly atMs: number;
  /** Parts of one group tend to be needed together, such as the calls of one client. */
  readonly groups: readonly string[];
  /** Relative to the other parts of its family. */
  readonly suspicion: number;
  /** "evidence": the violation names it. "support": the evidence builds on it. "unused": the run has not made it. */
  readonly role?: "evidence" | "support" | "unused" | undefined;
}

/** Its times are those of the plan, also in the history. Only the violation has the times of the run. */
export interface Failure {
  readonly history: readonly HistoryEvent[];
  readonly violation: Violation | undefined;
  /** The earliest time at which the history shows the violation. Undefined: only at the end of the run. */
  readonly shownMs: number | undefined;
  /** For a halt that begins among the faults: the time of the last write that succeeds before it. */
  readonly haltedMs?: number | undefined;
  /** The end of the last round that the run has begun. Absent: it has begun all. */
  readonly reachedMs?: number;
  /** The event of each fault that the run has made. */
  readonly events: ReadonlyMap<Fault, FaultEvent>;
  /** The name of the violated check. */
  readonly check?: string | undefined;
  /** The nodes that the violation points to. */
  readonly suspects?: readonly string[];
  /** The nodes that take calls. The `home` of a client is a position among them. Absent: all members. */
  readonly calledNames?: readonly string[] | undefined;
  /** The snapshots of a store. Absent: its files have shown none. */
  readonly snapshots?: readonly Snapshot[] | undefined;
  /** A member of etcd has installed a snapshot. */
  readonly hasInstalledSnapshot?: boolean;
  /** The exercises that follow the history can be its cause. */
  readonly needsLateExercises?: boolean;
}

export const callIdOf = ({ id }: Pick<PlannedCall, "id">): PartId => `call ${id}`;

/** The names that the `home` of a client can select. */
export const homesOf = ({ members }: Plan, { calledNames }: Pick<Failure, "calledNames"> = {}): readonly string[] =>
  calledNames ?? members.map(({ name }) => name);

export function partsOf(plan: Plan, failure: Failure): Part[] {
  return [...faultParts(plan, failure), ...callParts(plan, failure), ...watchParts(plan, failure)];
}

export function evidenceTimesOf({ history, violation, shownMs, haltedMs, reachedMs = Infinity }: Failure): number[] {
  if (haltedMs !== undefined) return [haltedMs];
  const called = history.flatMap((it) => (it.type === "call" && violation?.calls.includes(it.id) ? it.atMs : []));
  return (shownMs === undefined ? called : [...called, shownMs]).map((ms) => Math.min(ms, reachedMs));
}

/** From 1 at the time of an evidence to almost 0 far from all. @param nearMs the distance at which it is a half */
function nearnessTo(evidenceMs: readonly number[], atMs: number, nearMs: number): number {
  return 0.01 + 1 / (1 + Math.min(...evidenceMs.map((ms) => Math.abs(ms - atMs))) / nearMs);
}

function faultParts(plan: Plan, failure: Failure): Part[] {
  const evidenceMs = evidenceTimesOf(failure);
  const { events } = failure;
  return plan.faults.map(({ atMs, fault }) => {
    const suspicion = nearnessTo(evidenceMs, events.get(fault)?.atMs ?? atMs, 3_000) * (isDelay(fault) ? 0.5 : 1);
    const groups = isRepair(fault) ? [] : [fault.fault, ...(events.has(fault) ? [] : ["unused"])];
    // An operation that has failed may still have had an effect.
    const isMade = events.has(fault) || fault.fault === "operation";
    const endsNothing = fault.fault === "healNetwork" && faultsEndedBy({ atMs, fault }, plan.faults).length === 0;
    const role = isMade && !endsNothing ? undefined : "unused";
    return { id: fault, family: "fault", atMs, groups, suspicion, role };
  });
}

const isDelay = ({ fault }: Fault): boolean => faultTable[fault].traits.isDelay;

/** The key or the list that the operation uses first. */
export const keyOf = (operation: PlannedOperation | CallEvent["operation"]): string | undefined => {
  if (operation.op === "txn") return operation.compares[0]?.key;
  return "key" in operation ? operation.key : "list" in operation ? operation.list : undefined;
};

/** A read or a refused call seldom changes what follows. A rare call, such as a compaction, often does. */
function callParts({ clients, target }: Plan, failure: Failure): Part[] {
  const { history, violation } = failure;
  const evidenceMs = evidenceTimesOf(failure);
  const made = new Set(history.flatMap((it) => (it.type === "call" ? it.id : [])));
  const calls = clients.flatMap(({ client, calls }) => calls.map((call) => ({ ...call, client })));
  const isEvidence = ({ id }: PlannedCall): boolean => violation?.calls.includes(id) === true;
  const keys = new Set(calls.filter(isEvidence).flatMap(({ operation }) => keyOf(operation) ?? []));
  const [idle, support] = [idleCallsOf(history), supportOf(failure)];
  const counts = new Map<string, number>();
  const open = new Set(history.flatMap((it) => (it.type === "return" && it.outcome === "unknown" ? it.id : [])));
  const kindOf = ({ id, operation }: PlannedCall): string =>
    `${operation.op === "txn" ? "put" : operation.op} ${open.has(id)} ${isLarge(operation)}`;
  for (const call of calls.filter(({ id }) => made.has(id)))
    counts.set(kindOf(call), (counts.get(kindOf(call)) ?? 0) + 1);
  return calls.map((call) => {
    const { op } = call.operation;
    const key = keyOf(call.operation);
    const ofKind = (idle.has(call.id) ? 0.05 : 1) / Math.sqrt(counts.get(kindOf(call)) ?? 1);
    const ofKey = key === undefined || keys.size === 0 || keys.has(key) ? 1 : 0.25;
    // Rights last, so the time of their change says nothing.
    const ofTime =
      op === "auth" ? 1 : nearnessTo(evidenceMs, call.atMs, traitsOfTarget(target).hasEtcdApi ? 200 : 2_000);
    return {
      ...{ id: callIdOf(call), family: "call", atMs: call.atMs },
      groups: [op, `client ${call.client}`, `key ${key}`, ...(idle.has(call.id) ? ["idle"] : [])],
      suspicion: ofKind * ofKey * ofTime,
      role: isEvidence(call) ? "evidence" : support.has(call.id) ? "support" : made.has(call.id) ? undefined : "unused",
    };
  });
}

/** Whether it writes more than half a page. Each workload has its values in other fields. */
export const isLarge = (operation: PlannedOperation): boolean =>
  Object.values(operation).some((value) => typeof value === "string" && sizeOfValue(value) > pageBytes / 2);

/** The calls that were refused, or that only read keys. */
function idleCallsOf(history: readonly HistoryEvent[]): Set<number> {
  const written = new Set(acknowledgedWritesOf(history).map(({ id }) => id));
  const outcomes = new Map(history.flatMap((it) => (it.type === "return" ? [[it.id, it.outcome]] : [])));
  const isIdle = ({ id, operation }: CallEvent): boolean =>
    operation.op === "range" ||
    (isOfStore(operation) && !isStoreWrite(operation)) ||
    outcomes.get(id) === "failed" ||
    (outcomes.get(id) === "ok" && isKv(operation) && !written.has(id));
  return new Set(history.flatMap((it) => (it.type === "call" && isIdle(it) ? it.id : [])));
}

/**
 * For each call of the violation: its login, the grant of its lease, and the last put of a key that it reads or deletes.
 * For a transaction of a store: all others that use one of its keys.
 */
function supportOf({ history, violation }: Failure): Set<number | undefined> {
  const calls = history.filter((it) => it.type === "call");
  const written = new Set(acknowledgedWritesOf(history).map(({ id }) => id));
  const support = calls.flatMap(({ id, login, operation }, position) => {
    if (operation.op === "compact" && operation.revision === violation?.revision) return id;
    if (violation?.calls.includes(id) !== true) return [];
    const prepares = (earlier: CallEvent, used: CallEvent["operation"]): boolean =>
      used.op === "put"
        ? earlier.operation.op === "leaseGrant" && earlier.operation.lease === used.lease
        : written.has(earlier.id) &&
          operationsIn(earlier.operation).some((it) => it.op === "put" && "key" in used && it.key === used.key);
    const before = calls.slice(0, position);
    const keys = keysOf(operation);
    const rivals = calls.filter((it) => keysOf(it.operation).some((key) => keys.includes(key))).map((it) => it.id);
    return [
      login,
      ...sourcesOfRead(id, before, history),
      ...rivals,
      ...operationsIn(operation).map((used) => before.findLast((it) => prepares(it, used))?.id),
    ];
  });
  return new Set(support);
}

/** The call whose value a read has returned. If it has returned none, the last delete of its key. Both may lack an answer. */
function sourcesOfRead(read: number, before: readonly CallEvent[], history: readonly HistoryEvent[]): number[] {
  const [call, answer] = history.filter((it) => (it.type === "call" || it.type === "return") && it.id === read);
  if (call?.type !== "call" || answer?.type !== "return" || answer.outcome !== "ok" || answer.answer.op !== "range")
    return [];
  const [kv] = answer.answer.kvs;
  const explains = (it: CallEvent["operation"]): boolean =>
    keyOf(it) === keyOf(call.operation) && (kv ? it.op === "put" && it.value === kv.value : it.op === "deleteRange");
  const source = before.findLast(({ operation }) => operationsIn(operation).some(explains));
  return source === undefined ? [] : [source.id];
}

const keysOf = (operation: CallEvent["operation"]): readonly string[] =>
  (isOfStore(operation) && storeWorkloadOf(operation).keysOf?.(operation)) || [];

function watchParts({ watches }: Plan, { history, violation }: Failure): Part[] {
  const clients = history.flatMap((it) =>
    it.type === "watchOpen" && violation?.watches.includes(it.watch) ? it.client : [],
  );
  return watches.map(({ client, atMs }) => {
    const role = clients.includes(client) ? "evidence" : undefined;
    return { id: `watch ${client}`, family: "watch", atMs, groups: [], suspicion: 1, role };
  });
}

/** A client goes with its last call, and a repair with the last fault that it ends. Undefined if the plan would be invalid. */
export function withoutParts(plan: Plan, ids: ReadonlySet<PartId>): Plan | undefined {
  const isLeft = (repair: PlannedFault): boolean => {
    const ended = faultsEndedBy(repair, plan.faults);
    return ended.length === 0 || ended.some(({ fault }) => !ids.has(fault));
  };
  return readable({
    ...plan,
    faults: plan.faults.filter((planned) => !ids.has(planned.fault) && isLeft(planned)),
    watches: plan.watches.filter(({ client }) => !ids.has(`watch ${client}`)),
    clients: plan.clients
      .map((client) => ({ ...client, calls: client.calls.filter((call) => !ids.has(callIdOf(call))) }))
      .filter(({ calls }) => calls.length > 0),
  });
}

/** The faults of its kind since the last repair that has certainly ended them. */
export function faultsEndedBy({ atMs, fault: repair }: PlannedFault, faults: readonly PlannedFault[]): PlannedFault[] {
  if (!isRepair(repair)) return [];
  // A fault with the same time comes after the repair if it follows it in the plan.
  const position = faults.findIndex(({ fault }) => fault === repair);
  const earlier = faults.filter((it, at) => it.atMs < atMs || (it.atMs === atMs && at < position));
  const covers = ({ fault }: PlannedFault): boolean =>
    (fault.fault === repair.fault || fault.fault === "healAll") && ["all", targetOf(repair)].includes(targetOf(fault));
  const sinceMs = Math.max(-1, ...earlier.filter((it) => it.atMs < atMs && covers(it)).map((it) => it.atMs));
  return earlier.filter(
    (it) =>
      it.atMs >= sinceMs &&
      !isRepair(it.fault) &&
      repairOf(it.fault)?.fault === repair.fault &&
      !namesOthers(it.fault, repair),
  );
}

const targetOf = (fault: Fault): string => ("target" in fault ? fault.target : "all");

/** Whether the faults certainly concern two different members. */
const namesOthers = (...faults: readonly Fault[]): boolean =>
  new Set(faults.map(targetOf).filter((target) => target !== "all" && !isRole(target))).size > 1;

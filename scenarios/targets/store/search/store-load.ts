/*
 * The loads that a store gets. Each has every kind of call, so that each check can get its evidence.
 */

import type { PlannedClient, PlannedCompare, PlannedOperation, PlannedTxn } from "../../../plan/plan.ts";
import type { Workload } from "../../../plan/scenario.ts";
import { oneOf } from "../../../random-values.ts";
import { grouped } from "../../../search/generate/workload/groups.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { keyNames, type OperationSource, uniqueValue } from "../../../search/generate/workload/source.ts";

/** @param expected "absent": the key must not exist. "last-seen": it must be as its client last saw it */
export function compareAndSet(key: string, expected: "absent" | "last-seen", value: string): PlannedTxn {
  const compare: PlannedCompare =
    expected === "absent"
      ? { target: "version", result: "equal", key, operand: 0 }
      : { target: "value", result: "equal", key, operand: { lastSeen: "value" } };
  return { op: "txn", compares: [compare], success: [{ op: "put", key, value }], failure: [] };
}

/** Returns a put, or that of a compare-and-set which creates its key. */
export function plainWriteOf(operation: PlannedOperation): Extract<PlannedOperation, { op: "put" }> | undefined {
  const put = operation.op === "txn" && operation.compares[0]?.target === "version" ? operation.success[0] : operation;
  return put?.op === "put" ? put : undefined;
}

/** Puts of the shared keys. */
export const writes = (weight: number): OperationSource => ({
  name: "writes",
  weight,
  begin:
    ({ keys }) =>
    (call) => ({ op: "put", key: oneOf(call.random, keys), value: uniqueValue(call) }),
});

/** Deletes of the shared keys. A store that cannot delete gets puts in their place. */
export const deletes = (weight: number): OperationSource => ({
  name: "deletes",
  weight,
  begin:
    ({ keys }) =>
    (call) => ({ op: "deleteRange", key: oneOf(call.random, keys) }),
});

/** Puts of a hundred further keys, with values of that size. */
export const largeWrites = (weight: number, valueBytes: number): OperationSource => ({
  name: "largeWrites",
  weight,
  begin: () => (call) => ({
    op: "put",
    key: `big${call.random.below(100)}`,
    value: `v${call.callId}`.padEnd(valueBytes, "."),
  }),
});

/** Puts of new keys, with values that span several sectors if the store takes them. */
export const tornWrites = (weight: number, valueBytesMax: number): OperationSource => ({
  name: "tornWrites",
  weight,
  begin:
    () =>
    ({ callId }) => ({ op: "put", key: `w${callId}`, value: `v${callId}`.padEnd(Math.min(valueBytesMax, 2_000), ".") }),
});

/**
 * No later write hides the loss of such a key. Half of these writes are compare-and-sets, whose answer is false if they run
 * twice. A store that cannot compare gets puts in their place.
 */
export const newKeys = (weight: number): OperationSource => ({
  name: "newKeys",
  weight,
  begin: () => (call) => {
    const [key, value] = [`w${call.callId}`, uniqueValue(call)];
    return call.callId % 2 === 0 ? { op: "put", key, value } : compareAndSet(key, "absent", value);
  },
});

/** Writes one new key again and again. No other client hides the loss of the last write. */
export const overwrites = (weight: number): OperationSource => ({
  name: "overwrites",
  weight,
  begin:
    ({ client }) =>
    (call) => ({ op: "put", key: `o${client}`, value: uniqueValue(call) }),
});

/** Writes a new key, and then deletes it. No later write hides the return of such a key. */
export const passingKeys = (weight: number): OperationSource => ({
  name: "passingKeys",
  weight,
  begin() {
    let written: string | undefined;
    return (call) => {
      const key = written ?? `w${call.callId}`;
      written = written === undefined ? key : undefined;
      return written === undefined ? { op: "deleteRange", key } : { op: "put", key, value: uniqueValue(call) };
    };
  },
});

/** Writes a new key, and then replaces its value again and again. No other client can make these comparisons fail. */
export const ownUpdates = (weight: number): OperationSource => ({
  name: "ownUpdates",
  weight,
  begin() {
    let key: string | undefined;
    return (call) => {
      if (key !== undefined) return compareAndSet(key, "last-seen", uniqueValue(call));
      key = `w${call.callId}`;
      return { op: "put", key, value: uniqueValue(call) };
    };
  },
});

/** Reads that key, and then writes or deletes it. */
export const readThenWrite = (key: string, isDelete = false): OperationSource => ({
  name: "readThenWrite",
  weight: 1,
  begin() {
    let calls = 0;
    return (call) => {
      if (calls++ === 0) return { op: "range", key };
      return isDelete ? { op: "deleteRange", key } : { op: "put", key, value: uniqueValue(call) };
    };
  },
});

/** Reads a key, and then replaces the value that it has read. */
const updates = (weight: number): OperationSource => ({
  name: "updates",
  weight,
  begin({ keys }) {
    let read: string | undefined;
    return (call) => {
      const key = read ?? oneOf(call.random, keys);
      read = read === undefined ? key : undefined;
      return read === undefined ? compareAndSet(key, "last-seen", uniqueValue(call)) : { op: "range", key };
    };
  },
});

export interface LoadShape {
  /** The number of keys that all clients share. */
  readonly keys: number;
  readonly sources: readonly OperationSource[];
  /** Aimed writes have at least this size. A power loss tears only a record that spans two sectors. */
  readonly valueBytes?: number;
}

const mixed: LoadShape = { keys: 3, sources: [gets(1), writes(2), newKeys(2), updates(8)] };

/** Mixed, mostly writes, one key, and mostly reads. */
export const loadShapes: readonly [LoadShape, ...LoadShape[]] = [
  mixed,
  { keys: 5, sources: [writes(6), newKeys(3), updates(4)] },
  { keys: 1, sources: [writes(3), newKeys(1), updates(8)] },
  { keys: 2, sources: [gets(4), writes(4), newKeys(1), updates(3)] },
];

/** Limits for the calls during the faults and after them, however long a run is and however fast its world. */
const callsMax = 2_000;
const probesMax = 200;

/**
 * Two clients stay at each node, so that they see what it answers while it is cut off. One of them only reads, because a
 * write would block it.
 */
export const storeLoad =
  (callsPerSecond: number): Workload =>
  (context) => {
    const { keys, sources } = mixed;
    const moving = { clients: 3, callsPerSecond: callsPerSecond / 3, sources, burstEveryMs: 50, timeoutMs: 2_000 };
    const staying = { ...moving, clients: context.members.length, stays: true };
    const load = grouped({ keys, groups: [staying, { ...staying, sources: [gets(1)] }, moving], isWatched: false });
    const { pace, safetyMs, callsUntilMs } = context;
    const limits = {
      probesPerSecond: Math.min(10, pace.probesPerSecond, (1_000 * probesMax) / Math.max(1, callsUntilMs - safetyMs)),
      callsMax: Math.min(pace.callsMax, callsMax),
    };
    const { clients, watches } = load({ ...context, pace: { ...pace, ...limits } });
    return { clients: [...clients, firstWriter(clients, keyNames(keys))], watches };
  };

/** Writes before the first fault, because a store that is slow to recover may acknowledge nothing until the healing. */
function firstWriter(others: readonly PlannedClient[], keys: readonly string[]): PlannedClient {
  const firstId = 1 + others.reduce((sum, { calls }) => sum + calls.length, 0);
  const operations = [...keys, "wa", "wb", "wc"].flatMap((key): PlannedOperation[] => [
    { op: "put", key, value: `first${key}` },
    compareAndSet(key, "last-seen", `second${key}`),
  ]);
  const calls = operations.map((operation, step) => ({ id: firstId + step, atMs: 10 * step, operation }));
  return { client: others.length + 1, home: 0, timeoutMs: 2_000, failover: true, calls };
}

/** Low enough that the nodes and the drill mostly wait. The pace of a simulator limits it further. */
export const callsPerSecond = 60;

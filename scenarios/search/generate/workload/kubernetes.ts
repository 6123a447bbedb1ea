/*
 * The requests of a Kubernetes API server. It changes an object only in a transaction that compares its modRevision,
 * lists in pages at one revision, attaches events to leases, and watches each resource with previous values.
 */
import { valueOfSize } from "../../../history/large-values.ts";
import type { PlannedKvOperation, PlannedOperation } from "../../../plan/plan.ts";
import { oneOf } from "../../../random-values.ts";
import { type CallContext, type OperationSource, statelessSource } from "./source.ts";
import type { WatchKind } from "./watch-kinds.ts";

const pods = { key: "/registry/pods/", rangeEnd: "/registry/pods0" } as const;
/** Larger than the ids in the other workloads. */
const firstLeaseId = 9_500_000_000;

const objectOf = ({ callId, random }: CallContext): string =>
  valueOfSize(`v${callId}`, oneOf(random, [100, 100, 500, 4_000]));

/** Makes the change if the key is as the client last saw it, and otherwise reads the key. */
const guarded = (key: string, change: PlannedKvOperation): PlannedOperation => ({
  op: "txn",
  compares: [{ target: "mod", result: "equal", key, operand: { lastSeen: "mod" } }],
  success: [change],
  failure: [{ op: "range", key }],
});

export const kubernetesObjects = (weight: number): OperationSource =>
  statelessSource("kubernetesObjects", weight, (call, { keys }) => {
    const key = `${pods.key}default/${oneOf(call.random, keys)}`;
    const choice = call.random.below(100);
    if (choice < 50) return guarded(key, { op: "put", key, value: objectOf(call) });
    if (choice < 62) return guarded(key, { op: "deleteRange", key });
    if (choice < 82) return { op: "range", key };
    if (choice < 90) return { op: "range", ...pods, limit: 5 };
    if (choice < 97) return { op: "range", ...pods, key, limit: 5, revisionBack: call.random.below(30) };
    return { op: "range", ...pods, countOnly: true };
  });

/** Creates events. Ten of them share one lease, which is never renewed. */
export const kubernetesEvents = (weight: number): OperationSource => ({
  name: "kubernetesEvents",
  weight,
  begin: () => {
    let lease = "";
    let calls = 0;
    return (call) => {
      if (calls++ % 11 === 0) {
        lease = String(firstLeaseId + call.callId);
        return { op: "leaseGrant", lease, ttlSeconds: 3 };
      }
      const key = `/registry/events/default/e${call.callId}`;
      return guarded(key, { op: "put", key, value: objectOf(call), lease });
    };
  },
});

/** The watch that fills the API server's cache. It requests progress to serve consistent lists. */
export const kubernetesCache: WatchKind = (random) => ({
  ...pods,
  prevKv: true,
  progressNotify: true,
  progressRequestMs: oneOf(random, [0, 100]),
});

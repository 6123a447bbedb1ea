/*
 * Turns short series of calls into the clients of a plan. Each series has a client of its own, so a call that hangs delays no
 * other series.
 */

import type { PlannedClient, PlannedOperation } from "../../../plan/plan.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { positionOf } from "../../../search/generate/workload/mix.ts";
import { keyNames, type OperationSource } from "../../../search/generate/workload/source.ts";
import { compareAndSet, type LoadShape, plainWriteOf } from "./store-load.ts";

/** The calls of one client. */
export interface Volley {
  readonly fromMs: number;
  /** The time of the last call; the others are spread evenly. Absent: each follows the answer to the last. */
  readonly untilMs?: number;
  readonly calls: number;
  readonly sources: readonly OperationSource[];
  /** It uses only so many of the shared keys. Absent: all. */
  readonly keys?: number;
  /** The position of its first node. Absent: any. */
  readonly home?: number;
  /** Absent: it moves on to the next node after an error. */
  readonly stays?: true;
  /** Each call waits for a new line in the log of its first node. */
  readonly followsLog?: true;
  /** Absent: `timeoutMs`. */
  readonly waitsMs?: number;
  readonly firstAt?: PlannedClient["firstAt"];
  readonly followsClaim?: PlannedClient["followsClaim"];
}

export const timeoutMs = 2_000;

/** The highest numbers that these clients and their calls have. */
export const lastNumbersOf = (clients: readonly PlannedClient[]) => ({
  lastClient: clients.reduce((last, { client }) => Math.max(last, client), 0),
  lastId: clients.flatMap(({ calls }) => calls).reduce((last, { id }) => Math.max(last, id), 0),
});

/** Returns the clients that follow `others`. */
export function clientsOf(
  volleys: readonly Volley[],
  others: readonly PlannedClient[],
  { keys: sharedKeys, valueBytes = 0 }: LoadShape,
  { random, members }: GenerationContext,
): PlannedClient[] {
  let { lastClient, lastId } = lastNumbersOf(others);
  return volleys.map((volley) => {
    const { fromMs, untilMs = fromMs, calls, sources, keys = sharedKeys, home, stays, followsLog, firstAt } = volley;
    const client = ++lastClient;
    const generators = sources.map((source) => source.begin({ client, keys: keyNames(keys) }));
    const weights = sources.map(({ weight }) => weight);
    const total = weights.reduce((sum, weight) => sum + weight, 0);
    return {
      client,
      home: home ?? random.below(members.length),
      timeoutMs: volley.waitsMs ?? timeoutMs,
      failover: stays === undefined,
      ...(followsLog && { followsLog }),
      ...(firstAt && { firstAt }),
      ...(volley.followsClaim && { followsClaim: volley.followsClaim }),
      calls: Array.from({ length: calls }).flatMap((_, step) => {
        const atMs = Math.max(0, fromMs + Math.floor((step * (untilMs - fromMs)) / Math.max(1, calls - 1)));
        const operation = generators[positionOf(weights, random.below(total))]?.({ callId: ++lastId, random });
        return operation === undefined ? [] : { id: lastId, atMs, operation: padded(operation, valueBytes) };
      }),
    };
  });
}

function padded(operation: PlannedOperation, valueBytes: number): PlannedOperation {
  const put = plainWriteOf(operation);
  if (put === undefined) return operation;
  const value = put.value.padEnd(valueBytes, ".");
  return put === operation ? { ...put, value } : compareAndSet(put.key, "absent", value);
}

/*
 * Tells a store that no longer answers from a file that no longer asks, for example because it keeps a dead connection
 * in a variable. Both miss the time limits of a run, but only the second recovers in a new process.
 */

import { callMsOf } from "../../run/session/final.ts";
import type { Work } from "../../run/work.ts";
import type { WorkloadMethod } from "../../workloads/index.ts";
import type { Invocation } from "../../workloads/workload.ts";
import { probeKey, probesOf, type StoreFacts } from "./facts.ts";
import type { StoreCall } from "./store-calls.ts";
import { ask, type CallingWorld } from "./timed-call.ts";

/** Its `call` reaches the evaluation of the file that has made the run. */
export interface Comparison extends CallingWorld {
  readonly store: StoreFacts;
  /** The positions of the nodes that run. */
  readonly nodes: readonly number[];
  /** No plan uses this key. Default: `probeKey`. */
  readonly key?: string;
  /** Evaluates the file again. It runs only if a call fails. */
  readonly fresh: Work<StoreCall>;
}

/** A function that must work at one of these nodes. */
interface Probe extends Invocation<WorkloadMethod> {
  readonly at: readonly number[];
}

/** Returns a function of the file that fails in the run's evaluation, and works in a new one. */
export function* findStuckCall(comparison: Comparison): Work<string | undefined> {
  const { store, nodes, key = probeKey, later, call: used, stretch = (idleMs) => idleMs } = comparison;
  const readers = store.readsAt === "leader" ? [nodes] : nodes.map((node) => [node]);
  const { reads, rewrites } = probesOf(store, key);
  const probes: readonly Probe[] = [
    ...readers.flatMap((at) => reads.map((read) => ({ ...read, at }))),
    ...rewrites.map((write) => ({ ...write, at: nodes })),
  ].filter(({ at }) => at.length > 0);
  function* works(call: StoreCall, probe: Probe): Work<boolean> {
    for (const node of probe.at)
      if ("value" in (yield* ask({ call, later }, stretch(callMsOf(store.limits)), node, probe))) return true;
    return false;
  }
  let fresh: StoreCall | undefined;
  function* differs(probe: Probe): Work<boolean> {
    if (yield* works(used, probe)) return false;
    fresh ??= yield* comparison.fresh;
    return yield* works(fresh, probe);
  }
  // The store may recover between the two calls of one comparison, so only a second difference counts.
  for (const probe of probes) if ((yield* differs(probe)) && (yield* differs(probe))) return probe.method;
  return undefined;
}

export const stuckCallText = (file: string, name: string): string =>
  `${file}: ${name} fails or hangs in the process of the run, but works in a new one; keep connections and errors only in the client that connect returns`;

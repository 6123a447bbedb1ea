/*
 * Tells a store that no longer answers from a file that no longer asks, for example because it keeps a dead connection
 * in a variable. Both miss the time limits of a run, but only the second recovers in a new process.
 */

import type { Later } from "../../later.ts";
import type { WorkloadMethod } from "../../workload/index.ts";
import type { Invocation } from "../../workload/workload.ts";
import { probeKey, probesOf, type StoreFacts } from "./facts.ts";
import { withTimeLimit } from "./readiness.ts";
import type { StoreCall } from "./store-calls.ts";

export interface Comparison {
  readonly store: StoreFacts;
  /** The positions of the nodes that run. */
  readonly nodes: readonly number[];
  /** No plan uses this key. Default: `probeKey`. */
  readonly key?: string;
  readonly timeoutMs: number;
  readonly later: Later;
  /** Calls the evaluation of the file that has made the run. */
  readonly used: StoreCall;
  /** Evaluates the file again. It is called at most once, and only if a call fails in `used`. */
  readonly fresh: (done: (call: StoreCall) => void) => void;
}

/** A function that must work at one of these nodes. */
interface Probe extends Invocation<WorkloadMethod> {
  readonly at: readonly number[];
}

/** @param done receives a function of the file that fails in the run's evaluation, and works in a new one */
export function findStuckCall(comparison: Comparison, done: (name: string | undefined) => void): void {
  const { store, nodes, key = probeKey, timeoutMs, later, used } = comparison;
  const readers = store.readsAt === "leader" ? [nodes] : nodes.map((node) => [node]);
  const { reads, rewrites } = probesOf(store, key);
  const probes: readonly Probe[] = [
    ...readers.flatMap((at) => reads.map((read) => ({ ...read, at }))),
    ...rewrites.map((write) => ({ ...write, at: nodes })),
  ].filter(({ at }) => at.length > 0);
  const works = (call: StoreCall, probe: Probe, answer: (works: boolean) => void): void => {
    const [node, ...others] = probe.at;
    if (node === undefined) return void answer(false);
    withTimeLimit(call, later, timeoutMs)(probe.method, node, probe.args, (result) =>
      "value" in result ? answer(true) : works(call, { ...probe, at: others }, answer),
    );
  };
  let fresh: StoreCall | undefined;
  // The store may recover between the two calls of one comparison, so only a second difference counts.
  const compare = (position: number, hasDiffered: boolean): void => {
    const probe = probes[position];
    if (probe === undefined) return void done(undefined);
    const next = () => compare(position + 1, false);
    const tryFresh = (call: StoreCall): void => {
      fresh = call;
      works(call, probe, (differs) => (!differs ? next() : hasDiffered ? done(probe.method) : compare(position, true)));
    };
    works(used, probe, (isFine) => (isFine ? next() : fresh ? tryFresh(fresh) : comparison.fresh(tryFresh)));
  };
  compare(0, false);
}

export const stuckCallText = (file: string, name: string): string =>
  `${file}: ${name} fails or hangs in the process of the run, but works in a new one; keep connections and errors only in the client that connect returns`;

/*
 * A source generates operations of one kind, for example puts or leases; a workload mixes several of them. `begin`
 * starts it for each client, so it can remember what that client did. Values and leases contain the id of the call that
 * writes them, so they are unique in a plan.
 */
import type { Random } from "../../../../core/index.ts";
import type { PlannedOperation } from "../../../plan/plan.ts";

/** The client for which a source generates operations. */
export interface SourceContext {
  readonly client: number;
  /** Keys that all clients share, in byte order; never empty. */
  readonly keys: readonly [string, ...string[]];
}

/** The call for which an operation is generated. */
export interface CallContext {
  readonly callId: number;
  readonly random: Random;
}

/** Generates the calls of one kind for each client. A workload mixes sources by their weights. */
export interface OperationSource {
  readonly name: string;
  /** Frequency relative to the other sources. */
  readonly weight: number;
  /** The times after which something that it has made expires. */
  readonly timersMs?: readonly number[];
  /** Starts the source for one client. The returned function generates one operation for each call. */
  begin(context: SourceContext): (call: CallContext) => PlannedOperation;
}

/** A source that remembers nothing between the calls of a client. */
export const statelessSource = (
  name: string,
  weight: number,
  generate: (call: CallContext, context: SourceContext) => PlannedOperation,
): OperationSource => ({ name, weight, begin: (context) => (call) => generate(call, context) });

/** Returns k00, k01, …, in byte order. */
export function keyNames(count: number): [string, ...string[]] {
  const names: [string, ...string[]] = ["k00"];
  for (let number = 1; number < count; number++) names.push(`k${String(number).padStart(2, "0")}`);
  return names;
}

/** The range [keysFrom, keysEnd) contains every key of {@link keyNames} and no key of a lease or a lock. */
export const keysFrom = "k";
export const keysEnd = "l";

/** Returns a value that no other call writes. `part` distinguishes the puts within one call. */
export function uniqueValue(call: CallContext, part = ""): string {
  const value = `v${call.callId}${part}`;
  return call.random.below(50) === 0 ? value.padEnd(1_024, ".") : value;
}

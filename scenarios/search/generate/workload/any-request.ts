/*
 * Requests to the key space, derived from a table of their options. Every option occurs wherever the API accepts it:
 * alone, in either branch of a transaction, and in an inner one. The compiler asks for a row for each field of a request.
 */
import type { Random } from "../../../../core/index.ts";
import type { DeleteRangeOperation, PutOperation } from "../../../history/history.ts";
import type { PlannedCompare, PlannedKvOperation, PlannedOperation, PlannedPastRange } from "../../../plan/plan.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../../../random-values.ts";
import { type CallContext, keysEnd, type OperationSource, uniqueValue } from "./source.ts";

interface Place extends CallContext {
  readonly key: string;
  readonly keys: readonly [string, ...string[]];
  /** The newest leases of the client. Some are revoked. */
  readonly leases: readonly string[];
}

type Options<Request> = {
  readonly [Field in Exclude<keyof Request, "op" | "key" | "value">]-?: (place: Place) => Partial<Request>;
};

/** The end may also precede the key. The range is empty then. */
const anyEnd = ({ random, key, keys }: Place) => ({
  rangeEnd: oneOf(random, [keysEnd, keysEnd, `${key}\0`, oneOf(random, keys), oneOf(random, keys)]),
});
const anyLease = ({ random, leases }: Place): string => someOf(random, leases, 1)[0] ?? "0";

export const rangeOptions: Options<PlannedPastRange> = {
  rangeEnd: (place) => (withProbability(place.random, 20) ? { rangeEnd: "\0" } : anyEnd(place)),
  limit: ({ random }) => ({ limit: 1 + random.below(4) }),
  revisionBack: ({ random }) => ({ revisionBack: anyMagnitude(random, { min: 1, max: 64 }) - 1 }),
  serializable: () => ({ serializable: true }),
  keysOnly: () => ({ keysOnly: true }),
  countOnly: () => ({ countOnly: true }),
  sortOrder: ({ random }) => ({ sortOrder: oneOf(random, ["ascend", "descend"]) }),
  sortTarget: ({ random }) => ({ sortTarget: oneOf(random, ["key", "version", "create", "mod", "value"]) }),
};

export const putOptions: Options<PutOperation> = {
  lease: (place) => ({ lease: anyLease(place) }),
  prevKv: () => ({ prevKv: true }),
  ignoreValue: () => ({ ignoreValue: true, value: "" }),
  ignoreLease: () => ({ ignoreLease: true }),
};

export const deleteOptions: Options<DeleteRangeOperation> = {
  rangeEnd: anyEnd,
  prevKv: () => ({ prevKv: true }),
};

const firstLeaseId = 8_000_000_000;
const leasesMax = 3;
const depthMax = 2;

/** Each source leaves out a random part of the options. One that a release gets wrong would otherwise end every run. */
export function anyRequests(weight: number, random: Random): OperationSource {
  const without = Object.keys({ ...rangeOptions, ...putOptions, ...deleteOptions }).filter(() =>
    withProbability(random, 25),
  );
  return {
    name: "anyRequests",
    weight,
    begin: ({ keys }) => {
      const leases: string[] = [];
      return (call) => {
        const choice = call.random.below(100);
        if (choice < 4 || (choice < 30 && leases.length === 0)) return grant(call, leases);
        const place = { ...call, keys, leases, key: keys[0] };
        if (choice < 10) return useOfLease(place);
        return new RequestBuilder(place, without).anyRequest({ depth: 0, unwritten: [...keys], mayWrite: choice < 70 });
      };
    },
  };
}

function grant({ callId }: CallContext, leases: string[]): PlannedOperation {
  const lease = String(firstLeaseId + callId);
  if (leases.push(lease) > leasesMax) leases.shift();
  return { op: "leaseGrant", lease, ttlSeconds: 600 };
}

function useOfLease(place: Place): PlannedOperation {
  const lease = anyLease(place);
  return oneOf<PlannedOperation>(place.random, [
    { op: "leaseRevoke", lease },
    { op: "leaseKeepAlive", lease },
    { op: "leaseTimeToLive", lease, keys: true },
  ]);
}

interface Branch {
  readonly depth: number;
  /** A member refuses a branch that puts a key and also puts or deletes it elsewhere. A write takes its keys from here. */
  readonly unwritten: string[];
  readonly mayWrite: boolean;
}

/** Builds one request. */
class RequestBuilder {
  readonly #place: Place;
  readonly #without: readonly string[];
  readonly #random: Random;
  #puts = 0;

  constructor(place: Place, without: readonly string[]) {
    this.#place = place;
    this.#without = without;
    this.#random = place.random;
  }

  anyRequest(branch: Branch): PlannedKvOperation {
    const random = this.#random;
    if (branch.depth <= depthMax && withProbability(random, branch.depth === 0 ? 60 : 15)) return this.#txn(branch);
    const [key] = branch.mayWrite && withProbability(random, 65) ? someOf(random, branch.unwritten, 1) : [];
    if (key === undefined) return this.#range();
    return withProbability(random, 75) ? this.#put(key, branch) : this.#delete(key, branch);
  }

  #range(): PlannedKvOperation {
    const key = oneOf(this.#random, this.#place.keys);
    const wide = withProbability(this.#random, 60) ? rangeOptions.rangeEnd({ ...this.#place, key }) : undefined;
    return { op: "range", key, ...wide, ...this.#someOptions(rangeOptions, key) };
  }

  #put(key: string, { unwritten }: Branch): PlannedKvOperation {
    unwritten.splice(unwritten.indexOf(key), 1);
    const value = uniqueValue(this.#place, `.${this.#puts++}`);
    const { lease = "0", ...options } = this.#someOptions(putOptions, key);
    // A member refuses a put that both sets and keeps the lease.
    return { op: "put", key, value, ...options, ...(lease !== "0" && options.ignoreLease !== true && { lease }) };
  }

  #delete(key: string, { unwritten }: Branch): PlannedKvOperation {
    const { rangeEnd, ...options } = this.#someOptions(deleteOptions, key);
    const covered = this.#place.keys.filter((other) => other === key || (other > key && other < (rangeEnd ?? key)));
    const isWide = rangeEnd !== undefined && covered.every((other) => unwritten.includes(other));
    for (const other of isWide ? covered : [key]) unwritten.splice(unwritten.indexOf(other), 1);
    return { op: "deleteRange", key, ...options, ...(isWide && { rangeEnd }) };
  }

  /** The two branches of the outermost transaction may write the same keys, because only one of them runs. */
  #txn({ depth, unwritten, mayWrite }: Branch): PlannedKvOperation {
    const random = this.#random;
    const branch = (): PlannedKvOperation[] => {
      const inner = { depth: depth + 1, unwritten: depth === 0 ? [...unwritten] : unwritten, mayWrite };
      return Array.from({ length: oneOf(random, [0, 1, 1, 2, 2, 3]) }, () => this.anyRequest(inner));
    };
    const compares = Array.from({ length: oneOf(random, [0, 1, 1, 2]) }, () => this.#compare());
    return { op: "txn", compares, success: branch(), failure: branch() };
  }

  #compare(): PlannedCompare {
    const random = this.#random;
    const key = oneOf(random, this.#place.keys);
    const where = { key, ...(withProbability(random, 25) && anyEnd({ ...this.#place, key })) };
    const result = oneOf(random, ["equal", "greater", "less", "notEqual"]);
    const target = oneOf(random, ["mod", "create", "version", "value", "lease"]);
    if (target === "lease")
      return { target, result, ...where, operand: withProbability(random, 40) ? "0" : anyLease(this.#place) };
    const ofMissingKey = target === "value" ? "" : 0;
    const lastSeen = target === "create" ? "mod" : target;
    return { target, result, ...where, operand: withProbability(random, 30) ? ofMissingKey : { lastSeen } };
  }

  #someOptions<Request>(options: { readonly [name: string]: (place: Place) => Partial<Request> }, key: string) {
    const chosen: Partial<Request> = {};
    for (const [name, generate] of Object.entries(options)) {
      if (withProbability(this.#random, 25) && !this.#without.includes(name))
        Object.assign(chosen, generate({ ...this.#place, key }));
    }
    return chosen;
  }
}

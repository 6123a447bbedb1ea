/*
 * Evaluates one range request on one state of the store: filters, order and limit, in the same order as etcd. The store
 * fetches the key-values; this file decides how many and which of them to return. Source: etcd v3 API, KV.Range.
 */
import { emptyBytes } from "../bytes/bytes.ts";
import { type LeaseId, noLease } from "../ids.ts";
import type { KeyValue, RangeAnswer, RangeRequest } from "../request.ts";
import { type Sliced, sortSliced } from "../sliced.ts";
import type { Excerpt, StoredValues } from "./stored-values.ts";

const surplusCountMin = 4_096;
const surplusBytesMin = 16 * 1024 * 1024;
/** A key-value that may not get into the answer keeps this much of its value. The rest is read when it is needed. */
const excerptBytesMax = 1_024;

/** What a sort needs from the store. */
export interface Sorting {
  readonly byValue: (a: Excerpt, b: Excerpt) => number;
  readonly thresholdMax: number;
}

/** Number of key-values, in key order, that the answer needs; Infinity: all. */
export function fetchLimit(request: RangeRequest): number {
  if (request.countOnly) return 0;
  if (request.limit <= 0 || request.sortOrder !== "none" || isFiltered(request)) return Number.POSITIVE_INFINITY;
  // One more than requested, to know whether there are more. A sort target without an order sorts only these.
  return request.limit + 1;
}

/** Whether the answer certainly has the whole key-value that follows that many fetched ones. */
export function isAnsweredWhole(request: RangeRequest, fetchedCount: number): boolean {
  if (request.keysOnly || isFiltered(request)) return false;
  if (request.limit <= 0) return true;
  return fetchedCount < request.limit && request.sortTarget === "key" && request.sortOrder !== "descend";
}

/** Returns what the request must keep of a lent key-value; undefined when the filters exclude it. */
export function selected(
  request: RangeRequest,
  lent: KeyValue,
  values: StoredValues,
  thresholdMax: number,
): Excerpt | undefined {
  if (isFiltered(request) && !passes(request, lent)) return undefined;
  // A sort by value still needs the values. Otherwise etcd reads only its index, which has no leases.
  const needsValue = !request.keysOnly || request.sortTarget === "value";
  return needsValue
    ? values.excerpt(lent, Math.min(excerptBytesMax, thresholdMax))
    : values.excerpt(withoutValue(lent, noLease), 0);
}

/** Sorts the {@link selected} key-values, which are in key order. Equal ones stay in key order, in both directions. */
export function* sortRange(
  request: RangeRequest,
  keyValues: Excerpt[],
  { byValue, thresholdMax }: Sorting,
): Sliced<Excerpt[]> {
  const { sortTarget } = request;
  const descending = request.sortOrder === "descend";
  if (sortTarget === "key") return descending ? keyValues.reverse() : keyValues;
  if (sortTarget === "unknown") return keyValues;
  const sign = descending ? -1 : 1;
  const compare =
    sortTarget === "version"
      ? (a: KeyValue, b: KeyValue) => sign * (a.version - b.version)
      : sortTarget === "create"
        ? (a: KeyValue, b: KeyValue) => sign * (a.createRevision - b.createRevision)
        : sortTarget === "mod"
          ? (a: KeyValue, b: KeyValue) => sign * (a.modRevision - b.modRevision)
          : (a: KeyValue, b: KeyValue) => sign * byValue(a, b);
  return yield* sortSliced(keyValues, compare, thresholdMax);
}

/**
 * Whether {@link withoutSurplus} is worth its cost. A sort or a filter needs all key-values of the interval, but with a
 * limit it need not keep them.
 *
 * @param fetched `bytes`: of those since the last reduction
 */
export function hasSurplus(
  request: RangeRequest,
  fetched: { readonly count: number; readonly bytes: number },
  thresholdMax: number,
): boolean {
  if (request.limit <= 0 || fetched.count <= 2 * (request.limit + 1)) return false;
  return fetched.count > Math.min(surplusCountMin, thresholdMax) || fetched.bytes > surplusBytesMin;
}

/**
 * Keeps the key-values that can still be in the answer, and one more to show that there are more. Further key-values with
 * higher keys may be added to the result before {@link sortRange}.
 */
export function* withoutSurplus(request: RangeRequest, keyValues: Excerpt[], sorting: Sorting): Sliced<Excerpt[]> {
  const kept = (yield* sortRange(request, keyValues, sorting)).slice(0, request.limit + 1);
  return request.sortTarget === "key" && request.sortOrder === "descend" ? kept.reverse() : kept;
}

/**
 * Builds the answer from the sorted key-values.
 *
 * @param sorted the first {@link fetchLimit} that are selected, after {@link sortRange}
 * @param count live keys of the interval, regardless of limit and filters
 */
export function answerRange(request: RangeRequest, sorted: KeyValue[], count: number): RangeAnswer {
  if (request.countOnly) return { type: "range", keyValues: [], more: false, count };
  let keyValues = sorted;
  const more = request.limit > 0 && keyValues.length > request.limit;
  if (more) keyValues = keyValues.slice(0, request.limit);
  if (request.keysOnly && request.sortTarget === "value")
    keyValues = keyValues.map((each) => withoutValue(each, each.lease));
  return { type: "range", keyValues, more, count };
}

const withoutValue = ({ key, createRevision, modRevision, version }: KeyValue, lease: LeaseId): KeyValue => ({
  key,
  createRevision,
  modRevision,
  version,
  value: emptyBytes,
  lease,
});

const isFiltered = (request: RangeRequest): boolean =>
  request.minModRevision !== 0 ||
  request.maxModRevision !== 0 ||
  request.minCreateRevision !== 0 ||
  request.maxCreateRevision !== 0;

function passes(request: RangeRequest, { modRevision, createRevision }: KeyValue): boolean {
  if (request.maxModRevision !== 0 && modRevision > request.maxModRevision) return false;
  if (request.minModRevision !== 0 && modRevision < request.minModRevision) return false;
  if (request.maxCreateRevision !== 0 && createRevision > request.maxCreateRevision) return false;
  return request.minCreateRevision === 0 || createRevision >= request.minCreateRevision;
}

/*
 * Compares V8's heap limit with the memory that the keys need. Every key is in the JavaScript heap, and V8 limits the
 * heap to at most 4 GB, and to far less in a small container. At the limit the process crashes, on all members at about
 * the same time because all hold the same keys.
 */
import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, type HeapInfo } from "node:v8";
import { heapLimitBytes } from "../../../reports/host/heap-size.ts";

const mib = 1024 * 1024;
/** A key of 35 bytes with a value of 10 bytes takes 185 bytes of heap and 100 bytes of the backend. */
const heapPerBackendByte = 1.85;
/** For everything except the keys. */
const otherHeapBytes = 128 * mib;

/**
 * Parts of the heap limit. They differ, so that the state does not change with every collection. The margin is wide: V8
 * lets the heap grow halfway to its limit before the next full collection, and the table of keys doubles at once.
 */
const fullAbove = 0.6;
export const freeBelow = 0.5;

/**
 * Returns a warning if small keys can reach the heap limit before the storage quota.
 *
 * @param quotaBytes −1: no quota
 */
export function heapLimitWarning(quotaBytes: number, limitBytes = heapLimitBytes()): string | undefined {
  const neededBytes = quotaBytes * heapPerBackendByte + otherHeapBytes;
  if (quotaBytes < 0 || neededBytes <= limitBytes) return undefined;
  const [limit, quota, needed] = [limitBytes, quotaBytes, neededBytes / fullAbove].map((bytes) =>
    Math.ceil(bytes / mib),
  );
  return `many small keys can reach V8's heap limit (${limit} MiB) before the storage quota (${quota} MiB); set NODE_OPTIONS=--max-old-space-size=${needed}, or lower --quota-backend-bytes`;
}

/**
 * Reports when the heap comes close to its limit, and when it has space again. It looks only after full garbage
 * collections, because the heap contains garbage before them.
 *
 * @returns a function that stops the reports
 */
export function watchHeap(
  onChange: (isFull: boolean) => void,
  statistics: () => Pick<HeapInfo, "used_heap_size" | "heap_size_limit"> = () => ({
    ...getHeapStatistics(),
    heap_size_limit: heapLimitBytes(),
  }),
): () => void {
  let isFull = false;
  return afterFullCollections(() => {
    const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = statistics();
    const isFullNow = usedBytes > (isFull ? freeBelow : fullAbove) * limitBytes;
    if (isFullNow === isFull) return;
    isFull = isFullNow;
    onChange(isFull);
  });
}

/** @returns a function that stops the calls */
export function afterFullCollections(listener: () => void): () => void {
  const observer = new PerformanceObserver((list) => {
    if (list.getEntries().some(isFullCollection)) listener();
  });
  observer.observe({ entryTypes: ["gc"] });
  return () => observer.disconnect();
}

const isFullCollection = ({ detail }: { readonly entryType: string; readonly detail?: unknown }): boolean =>
  typeof detail === "object" &&
  detail !== null &&
  "kind" in detail &&
  detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;

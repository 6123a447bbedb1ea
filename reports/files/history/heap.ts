/*
 * Refuses a history that does not fit into V8's heap. V8 would abort the process with a stack trace instead.
 */
import { getHeapStatistics } from "node:v8";
import { UsageError } from "../../host/exit-code.ts";
import { heapLimitBytes } from "../../host/heap-size.ts";

const mebibyte = 2 ** 20;
/** A margin for young objects. V8 counts their space in its limit, and chooses its size from the machine's memory. */
const youngBytes = 48 * mebibyte;
/** Above this share of the limit, V8 gives up because its collections free too little. */
const usableShare = 0.8;

/** @param moreBytes what the next step will allocate @throws UsageError that names Node's option */
export function requireHeap(name: string, moreBytes = 0): void {
  const heap = getHeapStatistics();
  // Young objects count too: most belong to the history, and one collection can move all of them to the old space.
  const neededBytes = heap.used_heap_size + moreBytes;
  const limitBytes = Math.min(heapLimitBytes(), heap.heap_size_limit - youngBytes);
  if (neededBytes <= usableShare * limitBytes) return;
  const option = `--max-old-space-size=${Math.ceil((4 * Math.max(limitBytes, neededBytes)) / mebibyte)}`;
  throw new UsageError(
    `${name} is too large for Node's heap of ${Math.round(limitBytes / mebibyte)} MiB; raise it, for example with NODE_OPTIONS=${option}`,
  );
}

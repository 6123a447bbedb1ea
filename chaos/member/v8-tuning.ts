/*
 * Sets how far V8's heap grows between two full garbage collections, for a process that runs one member.
 *
 * V8 counts only the pauses of the main thread as the cost of a collection. Under full load it therefore marks a heap of
 * 20 MB about once a second, on cores that the member needs. A large heap it lets grow by up to 300 %. Here a small heap
 * gets a fixed amount of room, and a large one a small share of its size. The young generation keeps V8's size: a
 * quarter of it costs a fifth more CPU time for each put.
 *
 * A value that the operator gives to Node has priority. A member inside another program leaves V8 as it is.
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { heapLimitBytes, nodeOptions } from "../../reports/host/heap-size.ts";
import { afterFullCollections } from "./backend/heap-limit.ts";

const roomBytesMax = 64 * 1024 * 1024;
/** Keeps the room small in a small container. */
const roomShareOfLimit = 1 / 8;
const growthPercentMin = 30;
const growthPercentMax = 300;

/** Call it after the modules are loaded. Once a flag has changed, V8 rejects the stored bytecode of Node's own modules. */
export function tuneV8(): void {
  if (/--heap[-_]growing/.test(nodeOptions())) return;
  // V8 reads the flag at the end of each full collection.
  const adjust = (): void => {
    const percent = heapGrowthPercent({ usedBytes: getHeapStatistics().used_heap_size, limitBytes: heapLimitBytes() });
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  };
  adjust();
  afterFullCollections(adjust);
}

export function heapGrowthPercent(heap: { readonly usedBytes: number; readonly limitBytes: number }): number {
  const roomBytes = Math.min(roomBytesMax, roomShareOfLimit * heap.limitBytes);
  return Math.min(growthPercentMax, Math.max(growthPercentMin, Math.round((100 * roomBytes) / heap.usedBytes)));
}

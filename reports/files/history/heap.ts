/*
 * Refuses a history that does not fit into V8's heap. V8 would abort the process with a stack trace instead.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { UsageError } from "../../exit-code.ts";

const mebibyte = 2 ** 20;
/** The part of the limit that is reserved for young objects. */
const youngBytes = 48 * mebibyte;
/** Above this share of the limit, V8 gives up because its collections free too little. */
const usableShare = 0.8;

/** @param moreBytes what the next step will allocate @throws UsageError that names Node's option */
export function requireHeap(name: string, moreBytes = 0): void {
  const old = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith("new_"));
  const neededBytes = old.reduce((sum, space) => sum + space.space_used_size, moreBytes);
  const limitBytes = getHeapStatistics().heap_size_limit - youngBytes;
  if (neededBytes <= usableShare * limitBytes) return;
  const option = `--max-old-space-size=${Math.ceil((4 * Math.max(limitBytes, neededBytes)) / mebibyte)}`;
  throw new UsageError(
    `${name} is too large for Node's heap of ${Math.round(limitBytes / mebibyte)} MiB; raise it, for example with NODE_OPTIONS=${option}`,
  );
}

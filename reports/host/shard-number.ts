/*
 * The number of a shard, as flags and result files give it.
 */

/** `index` counts from 1. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/** A merge lists the numbers of the missing shards. */
export const shardsMax = 1_000_000;

/** Whether the value is one of at most {@link shardsMax} shards. */
export function isShard({ index, count }: Shard): boolean {
  return Number.isInteger(index) && Number.isInteger(count) && index >= 1 && index <= count && count <= shardsMax;
}

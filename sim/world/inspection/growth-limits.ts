/*
 * How far a pool or a cache of a store may grow. The check `leaks` repeats the plan until the growth ends or passes that
 * limit.
 */
import type { StoreLimits } from "../../../scenarios/targets/store/store.ts";
import type { Holding } from "./holdings.ts";

export type MayGrow = Pick<StoreLimits, "goroutines" | "descriptors" | "memoryMb">;

export interface GrowthLimit {
  /** In the unit of its holding, above the count of the calm cluster. */
  readonly count: number;
  readonly isStated: boolean;
  /** The field of the store file, with its present value. */
  readonly text: string;
}

const defaults = { goroutines: 1_024, descriptors: 1_024, memoryMb: 64 };
const fields = { goroutine: "goroutines", file: "descriptors", socket: "descriptors", memory: "memoryMb" } as const;
/** A process that holds more would soon meet the limit of its simulated memory. */
const memoryMbMax = 256;

/** Undefined: no file can state a limit, so all lasting growth is a leak. */
export function limitOf({ kind }: Holding, mayGrow: MayGrow | undefined): GrowthLimit | undefined {
  if (mayGrow === undefined || kind === "gauge") return undefined;
  const field = fields[kind];
  const value = mayGrow[field] ?? defaults[field];
  const count = kind !== "memory" ? value : value <= memoryMbMax ? value * 1_024 : Number.POSITIVE_INFINITY;
  return { count, isStated: mayGrow[field] !== undefined, text: `limits: { ${field}: ${value} }` };
}

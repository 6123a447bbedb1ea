/*
 * Keeps the errors that are no violations, so that none of them disappears from a result.
 */
import type { Untested } from "../../verdict/untested.ts";
import { doubtOfError } from "./allowed-errors.ts";
import type { Ruling } from "./excuse.ts";

/** The number of excused errors, by their excuse. */
export type Excused = { readonly [by: string]: number };

/** One for each check. */
export class Ledger {
  readonly excused: { [by: string]: number } = {};
  readonly #unproven = new Map<string, Untested>();

  /** The doubts, each message once. Messages that differ only in their values count as the same. */
  get gaps(): readonly Untested[] {
    return [...this.#unproven.values()];
  }

  /** Counts the error of that node or command, or makes it a doubt. Returns false for a bug, which the caller must report. */
  admits(ruling: Ruling, { source, message }: { readonly source: string; readonly message: string }): boolean {
    if (ruling.type === "excused") this.excused[ruling.by] = (this.excused[ruling.by] ?? 0) + 1;
    if (ruling.type === "unproven") {
      const doubt = doubtOfError(source, message, ruling.doubt);
      this.#unproven.set(doubt.name, doubt);
    }
    return ruling.type !== "bug";
  }
}

/** Returns undefined if nothing was excused. */
export function sumExcused(all: readonly (Excused | undefined)[]): Excused | undefined {
  const sums = new Map<string, number>();
  for (const [by, count] of all.flatMap((it) => Object.entries(it ?? {}))) sums.set(by, (sums.get(by) ?? 0) + count);
  return sums.size === 0 ? undefined : Object.fromEntries(sums);
}

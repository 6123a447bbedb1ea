/*
 * A leader drops the copy of a forwarded proposal, even if a later proposal of that sender has arrived in between.
 */
import { expect } from "vitest";
import { memberIdOf } from "../../../core/ids.ts";
import { DuplicateFilter } from "../../../core/raft/duplicate-filter.ts";

export function reproduce(): void {
  const filter = new DuplicateFilter();
  const taken = [1, 2, 1].map((sequence) => filter.take({ from: memberIdOf(2n), incarnation: 1, sequence }));
  expect(taken).toEqual([true, true, false]);
}

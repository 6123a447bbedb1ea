/*
 * Observes the size of Maps that the code under test keeps to itself.
 */
import { vi } from "vitest";

/** Returns the largest size that a Map has after an entry was set during `work`. */
export function largestMap(work: () => void): number {
  const { set } = Map.prototype;
  let largest = 0;
  const spy = vi.spyOn(Map.prototype, "set").mockImplementation(function (this: Map<unknown, unknown>, key, value) {
    set.call(this, key, value);
    largest = Math.max(largest, this.size);
    return this;
  });
  try {
    work();
  } finally {
    spy.mockRestore();
  }
  return largest;
}

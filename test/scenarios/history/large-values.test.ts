import { expect, test } from "vitest";
import { bytesOfValue, valueOfBytes, valueOfSize } from "../../../scenarios/history/large-values.ts";

test.each([10, 2_047, 2_048, 70_000, 1_572_864])("a value of %d bytes is sent with that size and read back", (size) => {
  const value = valueOfSize("v7", size);
  expect(value.length).toBeLessThan(2_048);
  expect(bytesOfValue(value)).toHaveLength(size);
  expect(valueOfBytes(bytesOfValue(value))).toBe(value);
});

test("a large value that returns changed or cut is not taken for the original", () => {
  const value = valueOfSize("v7", 70_000);
  const changed = bytesOfValue(value);
  changed[69_999] = 0;
  expect(valueOfBytes(changed)).toHaveLength(70_000);
  expect(valueOfBytes(bytesOfValue(value).subarray(0, 69_999))).toHaveLength(69_999);
});

test("a text that only resembles the notation is sent as it is", () => {
  for (const text of ["a.<12 bytes>", "a.<99999999999 bytes>", "a.<70000 bytes> and 3 bytes>", "a <70000 bytes>"]) {
    expect(bytesOfValue(text)).toHaveLength(text.length);
  }
});

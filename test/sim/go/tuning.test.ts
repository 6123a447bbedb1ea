import { describe, expect, test } from "vitest";
import { tuned } from "../../../sim/go/wasm/tuning.ts";
import { wasm } from "../../../sim/go/wasm/wasm.ts";

const [block, loop, end] = [[0x02, 0x40], [0x03, 0x40], 0x0b] as const;
const sized = (bytes: readonly number[]): number[] => [(bytes.length & 0x7f) | 0x80, bytes.length >> 7, ...bytes];
/** Appends a digit to the variable 1, so the result shows which parts have run. */
const digit = (value: number) => [0x20, 1, 0x41, 10, 0x6c, 0x41, value, 0x6a, 0x21, 1];
const jump = (place: number, depth: number) => [0x41, place, 0x21, 0, 0x0c, depth];
/** Runs the code if the variable 1 is below 50. */
const ifSmall = (code: readonly number[]) => [0x20, 1, 0x41, 50, 0x48, 0x04, 0x40, ...code, end];

/** One function in Go's form, with three parts. The places 0 and 1 are in the first part. */
function moduleOf(first: readonly number[], second: readonly number[], third: readonly number[]): Uint8Array {
  const start = [1, 1, 0x7f, 0x23, 0, 0x21, 1, ...loop, ...block, ...block, ...block, 0x20, 0, 0x0e, 3, 0, 0, 1, 2];
  const body = [...start, end, ...first, end, ...second, end, ...third, 0x20, 1, 0x0f, end, 0x00, end];
  const names = [[...Buffer.from("_start")], [...Buffer.from("memory")]] as const;
  const sections = {
    1: [1, 0x60, 1, 0x7f, 1, 0x7f],
    3: [1, 0],
    5: [1, 0, 1],
    6: [1, 0x7f, 1, 0x41, 0, end],
    7: [2, ...sized(names[0]), 0, 0, ...sized(names[1]), 2, 0],
    10: [1, ...sized(body)],
  };
  const content = Object.entries(sections).flatMap(([kind, bytes]) => [Number(kind), ...sized(bytes)]);
  return Uint8Array.from([...Buffer.from("\0asm"), 1, 0, 0, 0, ...content]);
}

const exportsOf = (bytes: Uint8Array) => new wasm.Instance(new wasm.Module(bytes), {}).exports;
const resultsOf = (bytes: Uint8Array): unknown[] =>
  [0, 1, 2, 3].map((place) => Reflect.apply(exportsOf(bytes)._start, undefined, [place]));
const has = (bytes: Uint8Array, part: readonly number[]): boolean => Buffer.from(bytes).includes(Buffer.from(part));
const memoryBytes = 200 << 16;

describe("a tuned program computes the same from each place", () => {
  test("a jump to a later part needs neither the table nor the loop", () => {
    const original = moduleOf([...digit(1), ...ifSmall(jump(3, 3))], digit(2), digit(3));
    const rewritten = tuned(original, memoryBytes);
    expect([original, rewritten].map(resultsOf)).toEqual(Array(2).fill([13, 13, 23, 3]));
    expect([has(rewritten, jump(3, 3)), has(rewritten, loop)]).toEqual([false, false]);
  });

  test.each([
    { to: "its own part", place: 2, results: [1223, 1223, 2223, 3] },
    { to: "an earlier part", place: 1, results: [12123, 12123, 2123, 3] },
  ])("a jump to $to repeats it", ({ place, results }) => {
    const original = moduleOf(digit(1), [...digit(2), ...ifSmall(jump(place, 2))], digit(3));
    expect([original, tuned(original, memoryBytes)].map(resultsOf)).toEqual([results, results]);
  });

  test("the loop stays after an instruction that Go does not use", () => {
    const dropNull = [0xd0, 0x70, 0x1a];
    const original = moduleOf([...digit(1), ...dropNull], [...digit(2), ...ifSmall(jump(2, 2))], digit(3));
    expect(resultsOf(tuned(original, memoryBytes))).toEqual([1223, 1223, 2223, 3]);
  });
});

test("a tuned program has its whole memory from the start", () => {
  expect(exportsOf(tuned(moduleOf([], [], []), memoryBytes)).memory.buffer.byteLength).toBe(memoryBytes);
});
